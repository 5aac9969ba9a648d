package operator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/registering"
)

// InternalTopics returns the topics in which brokers keep the state of groups and transactions, and schemas.
func InternalTopics() []string {
	return []string{"__consumer_offsets", "__transaction_state", "__share_group_state", registering.Topic}
}

// Topic is a topic in the cluster's metadata.
type Topic struct {
	Name       string
	ID         [16]byte
	Internal   bool
	Partitions []kmsg.MetadataResponseTopicPartition // sorted by number
}

// Has says whether the topic has a partition.
func (t *Topic) Has(number int32) bool {
	_, found := slices.BinarySearchFunc(t.Partitions, number, func(p kmsg.MetadataResponseTopicPartition, n int32) int {
		return cmp.Compare(p.Partition, n)
	})
	return found
}

// All returns the names of all partitions of the topic.
func (t *Topic) All() []Partition {
	all := make([]Partition, len(t.Partitions))
	for i := range t.Partitions {
		all[i] = Partition{t.Name, t.Partitions[i].Partition}
	}
	return all
}

// Replication sums up the replicas of a topic.
type Replication struct {
	Replicas        int // of the partition that has most
	UnderReplicated int // partitions
	Leaderless      int // partitions
}

// Replication counts the replicas of the topic, and the partitions that lack some.
func (t *Topic) Replication() (r Replication) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		r.Replicas = max(r.Replicas, len(p.Replicas))
		if len(p.ISR) < len(p.Replicas) {
			r.UnderReplicated++
		}
		if p.Leader < 0 {
			r.Leaderless++
		}
	}
	return r
}

// NoTopicError means that a topic does not exist, or cannot exist with its name.
type NoTopicError struct {
	Topic string
	Code  error // Kafka's error
}

func (e *NoTopicError) Error() string { return "topic " + e.Topic + ": " + e.Code.Error() }

func (e *NoTopicError) Unwrap() error { return e.Code }

// Topics returns the named topics, or all that the client may see if none is named. They are sorted
// by name. Errors: *NoTopicError.
func (c *Cluster) Topics(ctx context.Context, names ...string) ([]Topic, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, req)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := topicError(resp, name); err != nil {
			return nil, err
		}
	}
	return topicsOf(resp), nil
}

// Topic returns one topic. Errors: *NoTopicError.
func (c *Cluster) Topic(ctx context.Context, name string) (Topic, error) {
	topics, err := c.Topics(ctx, name)
	if err != nil {
		return Topic{}, err
	}
	return topics[0], nil
}

// topicError returns the reason why the metadata has no partitions of a topic.
func topicError(metadata *kmsg.MetadataResponse, name string) error {
	i := slices.IndexFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool { return text(t.Topic) == name })
	if i < 0 || name == "" {
		return &NoTopicError{name, kerr.UnknownTopicOrPartition}
	}
	t := &metadata.Topics[i]
	err := kerr.ErrorForCode(t.ErrorCode)
	switch {
	case err == nil || len(t.Partitions) > 0:
		return nil
	case t.ErrorCode == kerr.UnknownTopicOrPartition.Code, t.ErrorCode == kerr.InvalidTopicException.Code:
		return &NoTopicError{name, err}
	case t.ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return err
	}
	return fmt.Errorf("topic %s: %w", name, err)
}

func topicsOf(metadata *kmsg.MetadataResponse) []Topic {
	var topics []Topic
	for i := range metadata.Topics {
		if t := &metadata.Topics[i]; t.Topic != nil {
			// The client may keep the response in a cache, so the partitions are sorted in a copy.
			partitions := slices.SortedFunc(slices.Values(t.Partitions), func(a, b kmsg.MetadataResponseTopicPartition) int {
				return cmp.Compare(a.Partition, b.Partition)
			})
			topics = append(topics, Topic{*t.Topic, t.TopicID, t.IsInternal, partitions})
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// find returns a topic of a sorted list. A missing topic has no name and no partitions.
func find(topics []Topic, name string) *Topic {
	if i, ok := slices.BinarySearchFunc(topics, name, func(t Topic, name string) int { return strings.Compare(t.Name, name) }); ok {
		return &topics[i]
	}
	return &Topic{}
}

// TopicSpec describes topics to create.
type TopicSpec struct {
	Partitions int32 // -1: the brokers' default
	Replicas   int16 // of each partition; -1: the brokers' default
	Configs    map[string]*string
	OnlyCheck  bool // the brokers answer as if they had created the topics
}

// CreatedTopic is the result of CreateTopics for one topic.
type CreatedTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Configs    map[string]string // with the defaults
	Err        error
}

// CreateTopics creates topics, and returns their results sorted by name.
func (c *Cluster) CreateTopics(ctx context.Context, spec TopicSpec, names ...string) ([]CreatedTopic, error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.ValidateOnly = c.timeoutMillis(), spec.OnlyCheck
	for _, name := range names {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, spec.Partitions, spec.Replicas
		for _, config := range slices.Sorted(maps.Keys(spec.Configs)) {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config, Value: spec.Configs[config]})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	var created []CreatedTopic
	for _, t := range resp.Topics {
		configs := map[string]string{}
		for _, config := range t.Configs {
			configs[config.Name] = text(config.Value)
		}
		created = append(created, CreatedTopic{
			t.Topic, t.NumPartitions, t.ReplicationFactor, configs, kafkaerr.FromCode(t.ErrorCode, t.ErrorMessage),
		})
	}
	slices.SortFunc(created, func(a, b CreatedTopic) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(created, func(a, b CreatedTopic) bool { return a.Name == b.Name }), nil
}

// CreateTopic is CreateTopics for one topic, whose error it returns.
func (c *Cluster) CreateTopic(ctx context.Context, spec TopicSpec, name string) (CreatedTopic, error) {
	created, err := c.CreateTopics(ctx, spec, name)
	if err != nil {
		return CreatedTopic{}, err
	}
	if len(created) != 1 {
		return CreatedTopic{}, errMismatch
	}
	return created[0], created[0].Err
}

// CanGrow fails unless the topic has fewer partitions than total. Partitions cannot be removed.
func (t *Topic) CanGrow(total int32) error {
	if int(total) <= len(t.Partitions) {
		return fmt.Errorf("topic %s already has %s", t.Name, human.Plural(int64(len(t.Partitions)), "partition"))
	}
	return nil
}

// Grow adds partitions to a topic until it has total of them.
func (c *Cluster) Grow(ctx context.Context, topic string, total int32) error {
	return c.grow(ctx, topic, total, false)
}

// CheckGrow returns the error with which Grow would be refused.
func (c *Cluster) CheckGrow(ctx context.Context, topic string, total int32) error {
	return c.grow(ctx, topic, total, true)
}

func (c *Cluster) grow(ctx context.Context, topic string, total int32, validateOnly bool) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis, req.ValidateOnly = c.timeoutMillis(), validateOnly
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: total}}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := kafkaerr.FromCode(t.ErrorCode, t.ErrorMessage); err != nil {
			return fmt.Errorf("add partitions to %s: %w", topic, err)
		}
	}
	return nil
}

// DeleteTopics deletes topics with their records. failed has the error of each topic that stays.
func (c *Cluster) DeleteTopics(ctx context.Context, names ...string) (failed map[string]error, err error) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.TopicNames = c.timeoutMillis(), names
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	failed = map[string]error{}
	for _, t := range resp.Topics {
		if err := kafkaerr.FromCode(t.ErrorCode, t.ErrorMessage); err != nil {
			failed[text(t.Topic)] = fmt.Errorf("delete topic %s: %w", text(t.Topic), err)
		}
	}
	return failed, nil
}
