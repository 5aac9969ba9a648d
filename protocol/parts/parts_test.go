package parts

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of package handler try every API and version, because they have the table of APIs.

func produceTo(topics map[string][]int32, order ...string) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	for _, name := range order {
		topic := kmsg.ProduceRequestTopic{Topic: name}
		for _, p := range topics[name] {
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p})
		}
		req.Topics = append(req.Topics, topic)
	}
	return req
}

func TestSelectRefuseAndJoin(t *testing.T) {
	topics := map[string][]int32{"a": {0, 1}, "b": {1}}
	req := produceTo(topics, "a", "b", "no partitions")
	first := Select(req, func(p Part) bool { return p.Partition == 0 })
	rest := Select(req, func(p Part) bool { return p.Partition != 0 })
	if !reflect.DeepEqual(req, produceTo(topics, "a", "b", "no partitions")) {
		t.Errorf("Select changed the request to %+v", req)
	}
	joined := Join(Join(nil, Refuse(first, kerr.NotLeaderForPartition)), Refuse(rest, kerr.NetworkException))
	var got []Part
	Each(joined, func(p Part) { got = append(got, p) })
	moved, lost := kerr.NotLeaderForPartition.Code, kerr.NetworkException.Code
	want := []Part{{Name: "a", Code: moved}, {Name: "a", Partition: 1, Code: lost}, {Name: "b", Partition: 1, Code: lost}}
	if !reflect.DeepEqual(got, want) || FirstCode(joined) != moved {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if resp := Refuse(req, kerr.NetworkException).(*kmsg.ProduceResponse); len(resp.Topics) != 2 {
		t.Errorf("a topic without partitions is answered: %+v", resp.Topics)
	}
}

func TestOnly(t *testing.T) {
	req := &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{"a", "b"}}
	want := &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{"b"}}
	if got := Only(req, "b"); !reflect.DeepEqual(got, want) || len(req.GroupIDs) != 2 {
		t.Errorf("got %+v of %+v", got, req)
	}
}
