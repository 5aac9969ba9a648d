package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/registering"
	"balsa/raft"
)

// createTopics answers CreateTopics. Each topic succeeds or fails by itself.
func (d *Decider) createTopics(img *Image, req *kmsg.CreateTopicsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	resp.Topics = []kmsg.CreateTopicsResponseTopic{}
	c := creation{img: img, names: map[string]string{}, loads: d.countLoads(img), left: MaxPartitionsPerRequest}
	var records []Record
	for t, times := range eachOnce(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic }) {
		if times > 1 {
			resp.Topics = append(resp.Topics, d.topicAnswer(img, t, nil, failf(kerr.InvalidRequest, "Duplicate topic name.")))
			continue
		}
		topic, f := d.newTopic(&c, t)
		resp.Topics = append(resp.Topics, d.topicAnswer(img, t, topic, f))
		if f != nil {
			continue
		}
		c.left -= len(topic.Partitions)
		c.names[collisionKey(topic.Name)] = topic.Name
		records = append(append(records, TopicCreated{*topic}), restoreRecords(topic)...)
	}
	if req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp}
}

// creation is the state of a CreateTopics request while its topics are decided. names and loads
// include the topics that were decided before.
type creation struct {
	img *Image
	// names has the topics of this request by collisionKey. If it is nil, names may collide: unlike Kafka,
	// RabbitMQ allows both a.b and a_b.
	names map[string]string
	loads loads
	left  int // the number of partitions that the request may still create
}

// newTopic returns the topic that a request asks for.
func (d *Decider) newTopic(c *creation, t *kmsg.CreateTopicsRequestTopic) (*Topic, *failure) {
	img := c.img
	if f := checkTopicName(t.Topic); f != nil {
		return nil, f
	}
	if t.Topic == MetadataTopic {
		return nil, failf(kerr.InvalidRequest, "Topic '%s' cannot be created: the name is reserved for the cluster's metadata.", t.Topic)
	}
	if img.Topic(t.Topic) != nil {
		return nil, failf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", t.Topic)
	}
	if t.Topic == registering.Topic { // no other topic's name may keep it out
		var f *failure
		if t, f = d.registryTopicRequest(img, t); f != nil {
			return nil, f
		}
	} else if other := cmp.Or(c.img.collision(t.Topic), c.names[collisionKey(t.Topic)]); other != "" && c.names != nil {
		return nil, failf(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", t.Topic, other)
	}
	if f := d.budget.work(d.creationWork(c, t)); f != nil {
		return nil, f
	}
	configs, f := newTopicConfigs(t.Configs)
	if f == nil {
		f = d.checkMirror(img, nil, configs)
	}
	if f == nil {
		f = d.checkTiering(img, nil, configs)
	}
	if f != nil {
		return nil, f
	}
	var partitions []Partition
	if len(t.ReplicaAssignment) > 0 {
		partitions, f = d.assignManually(c, t)
	} else {
		partitions, f = d.placeReplicas(c, t)
	}
	if f == nil {
		f = d.checkCapacity(c.loads, t.Topic, partitions, d.budget.topicConfigs(t.Topic, nil, configs))
	}
	if f != nil {
		return nil, f
	}
	return &Topic{
		ID: d.newTopicID(img), Name: t.Topic, Partitions: partitions, Configs: configs,
		DefaultReplicas: img.Remembers() && t.ReplicationFactor == -1 && len(t.ReplicaAssignment) == 0,
	}, nil
}

// creationWork returns the cost of checking and placing a topic, whether it is accepted or not.
func (d *Decider) creationWork(c *creation, t *kmsg.CreateTopicsRequestTopic) int64 {
	n, partitions := topicWork, max(int(t.NumPartitions), len(t.ReplicaAssignment))
	if partitions <= 0 {
		partitions = d.resolver.numPartitions(c.img)
	}
	if partitions <= c.left { // more are refused at once
		n += partitions * partitionWork
	}
	for _, config := range t.Configs {
		if n += entryBytes; config.Value != nil {
			n += len(*config.Value)
		}
	}
	return int64(n)
}

func newTopicConfigs(requested []kmsg.CreateTopicsRequestTopicConfig) (map[string]string, *failure) {
	configs := make(map[string]string, len(requested))
	for _, c := range requested {
		if c.Value == nil {
			return nil, failf(kerr.InvalidConfig, "Null value not supported for topic configs: %s", c.Name)
		}
		if _, twice := configs[c.Name]; twice {
			return nil, failf(kerr.InvalidConfig, "Config %s appears more than once", c.Name)
		}
		configs[c.Name] = *c.Value
	}
	dropQueueDefaults(configs)
	if f := checkTopicConfigs(configs); f != nil {
		return nil, f
	}
	return configs, nil
}

func (d *Decider) placeReplicas(c *creation, t *kmsg.CreateTopicsRequestTopic) ([]Partition, *failure) {
	img := c.img
	n, factor := int(t.NumPartitions), int(t.ReplicationFactor)
	if n == -1 {
		n = d.resolver.numPartitions(img)
	}
	if factor == -1 {
		factor = d.defaultReplication(img)
	}
	switch open := len(d.openBrokers(img)); {
	case n <= 0:
		return nil, failf(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	case factor <= 0:
		return nil, failf(kerr.InvalidReplicationFactor, "Replication factor was set to an invalid non-positive value.")
	case n > c.left:
		return nil, tooManyPartitions()
	case factor > open:
		return nil, d.tooManyReplicas(img, factor)
	}
	return d.newPlacer(img, c.loads, nil, factor).placeAll(n, factor), nil
}

// defaultReplication returns the replication factor of topics that are created without one. Unless
// it is configured, it follows from the current size of the cluster. So it does not depend on which
// node decides, nor on the number of initial brokers.
func (d *Decider) defaultReplication(img *Image) int {
	return d.resolver.DefaultReplicas(img, len(d.knownBrokers(img)))
}

func tooManyPartitions() *failure {
	return failf(kerr.PolicyViolation, "Excessively large number of partitions per request: at most %d are allowed.", MaxPartitionsPerRequest)
}

func (d *Decider) tooManyReplicas(img *Image, factor int) *failure {
	open, why := len(d.openBrokers(img)), ""
	if open < len(d.knownBrokers(img)) {
		why = " or some brokers have all their log directories cordoned"
	}
	return failf(kerr.InvalidReplicationFactor, "%s", kafkaerr.TooFewBrokers.Text(fmt.Sprintf(
		"The target replication factor of %d cannot be reached because only %d broker(s) are registered%s.",
		factor, open, why)))
}

func (d *Decider) assignManually(c *creation, t *kmsg.CreateTopicsRequestTopic) ([]Partition, *failure) {
	switch {
	case t.ReplicationFactor != -1:
		return nil, failf(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	case t.NumPartitions != -1:
		return nil, failf(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	case len(t.ReplicaAssignment) > c.left:
		return nil, tooManyPartitions()
	}
	partitions := make([]Partition, len(t.ReplicaAssignment))
	known := d.knownBrokers(c.img)
	factor := len(t.ReplicaAssignment[0].Replicas)
	for _, a := range t.ReplicaAssignment {
		if a.Partition < 0 || int(a.Partition) >= len(partitions) {
			return nil, failf(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if partitions[a.Partition].Replicas != nil {
			return nil, failf(kerr.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		p, f := checkAssignment(a.Replicas, factor, known)
		if f != nil {
			return nil, f
		}
		partitions[a.Partition] = p
	}
	for _, p := range partitions {
		c.loads.add(p)
	}
	return partitions, nil
}

// checkAssignment returns a partition with the replicas that a request assigns to it.
func checkAssignment(replicas []int32, factor int, known []raft.NodeID) (Partition, *failure) {
	if len(replicas) == 0 {
		return Partition{}, failf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	if len(replicas) != factor {
		return Partition{}, failf(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).",
			len(replicas), factor)
	}
	p := Partition{Replicas: make([]raft.NodeID, 0, len(replicas))}
	for _, r := range replicas {
		id := raft.NodeID(r)
		if _, ok := slices.BinarySearch(known, id); !ok {
			return Partition{}, failf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", r)
		}
		if slices.Contains(p.Replicas, id) {
			return Partition{}, failf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", r)
		}
		p.Replicas = append(p.Replicas, id)
	}
	return p, nil
}

// topicAnswer returns the answer for one topic. topic is nil if f is not.
func (d *Decider) topicAnswer(img *Image, t *kmsg.CreateTopicsRequestTopic, topic *Topic, f *failure) kmsg.CreateTopicsResponseTopic {
	r := kmsg.NewCreateTopicsResponseTopic()
	r.Topic, r.ErrorCode, r.ErrorMessage = t.Topic, f.code(), f.text()
	r.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // the Java client throws if it is null
	r.NumPartitions, r.ReplicationFactor = -1, -1
	if topic == nil {
		return r
	}
	r.TopicID = topic.ID
	r.NumPartitions, r.ReplicationFactor = int32(len(topic.Partitions)), int16(len(topic.Partitions[0].Replicas))
	for _, def := range topicConfigs.sorted {
		if _, set := topic.Configs[def.Name]; def.Hidden && (!set || neverShown(def.Name)) {
			continue
		}
		effective := d.resolver.topicLevels(img, topic, def)[0]
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value, c.Source = def.Name, kmsg.StringPtr(effective.value), int8(effective.source)
		r.Configs = append(r.Configs, c)
	}
	return r
}

// Bootstrap returns the records that a new cluster begins with: its id, its features and the
// coordinator shards. The shards are placed on the initial brokers, whether or not those have
// registered. There are no records if the cluster has all of that.
func (d *Decider) Bootstrap(img *Image) []Record {
	var records []Record
	if img.ClusterID == "" {
		records = append(records, ClusterIDSet{ID: TopicID(d.uuid()).String()})
		records = append(records, bootstrapFeatures(d.Config.HoldUpgrade)...)
		if !d.Config.HoldUpgrade {
			own := map[raft.NodeID]Settings{raft.NodeID(d.Config.NodeID): d.Declared}
			records = append(records, d.declare(img, own)...)
		}
	}
	if img.TopicByID(CoordinatorTopic) == nil {
		bare := *img
		bare.Brokers = maps.Clone(img.Brokers)
		maps.DeleteFunc(bare.Brokers, func(id raft.NodeID, _ Broker) bool { return !slices.Contains(d.Brokers, id) })
		// At the first start it is not known which brokers are alive, so all of them count.
		all := Decider{Config: d.Config, Brokers: d.Brokers, Alive: func(raft.NodeID) bool { return true }, Rand: d.Rand}
		factor := min(CoordinatorReplicas, len(d.Brokers))
		placed := all.newPlacer(&bare, loads{}, nil, factor).placeAll(CoordinatorShards, factor)
		records = append(records, TopicCreated{Topic{ID: CoordinatorTopic, Partitions: placed}})
	}
	return records
}
