package conversation

import "github.com/twmb/franz-go/pkg/kmsg"

// later is an exchange whose request contains a part of an earlier answer, such as a member id.
// fill adds it right before the request is sent.
func later[R kmsg.Request](name string, version int16, req R, fill func(R)) Exchange {
	return Exchange{Name: name, Request: req, Version: version, Fill: func() { fill(req) }}
}

// keep passes the exchange's answer to take, which stores values for later exchanges.
func keep[R kmsg.Response](t Exchange, take func(R)) Exchange {
	t.Keep = func(resp kmsg.Response) { take(resp.(R)) }
	return t
}

// finally repeats an exchange until its answer is final.
func finally[R kmsg.Response](t Exchange, again func(R) bool) Exchange {
	t.Again = func(resp kmsg.Response) bool { return again(resp.(R)) }
	return t
}

// place is a partition as answers describe it.
type place struct {
	id    [16]byte // of the topic
	epoch int32    // of the leader
}

// newTopic creates a topic and stores its place.
func newTopic(name string, partitions int32, at *place) []Exchange {
	create := exchange("new topic "+name, 7, kmsg.NewPtrCreateTopicsRequest(), func(r *kmsg.CreateTopicsRequest) {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, 1
		// The timestamps of records and of transaction markers are years apart. With the default
		// segment.ms Kafka would begin new segments.
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "segment.ms", Value: ptr("9000000000000")})
		r.TimeoutMillis, r.Topics = 10_000, append(r.Topics, t)
	})
	create.Setup = true
	ask := exchange("where is "+name, 12, kmsg.NewPtrMetadataRequest(), func(r *kmsg.MetadataRequest) {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &name
		r.Topics = append(r.Topics, t)
	})
	ask.Setup = true
	return []Exchange{create, keep(ask, func(r *kmsg.MetadataResponse) {
		at.id = r.Topics[0].TopicID
		if len(r.Topics[0].Partitions) > 0 {
			at.epoch = r.Topics[0].Partitions[0].LeaderEpoch
		}
	})}
}
