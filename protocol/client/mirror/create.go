package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// topicsAtOnce is the number of topics in one request about topics or configs. It bounds the memory.
const topicsAtOnce = 100

// extend creates the mirrors and partitions that the target lacks, and notes failures in problems. It
// returns whether the target may have changed.
func (m *Mirror) extend(ctx context.Context, topics []*topic, problems map[string]error) (changed bool) {
	var missing, grown []*topic
	for _, t := range topics {
		switch {
		case problems[t.name] != nil || t.isPromoted():
		case t.target == nil && m.mode == copying:
			missing = append(missing, t)
		case t.target != nil && m.mode != observing && len(t.target.leaders) < len(t.source.leaders):
			grown = append(grown, t)
		}
	}
	for chunk := range slices.Chunk(missing, topicsAtOnce) {
		m.create(ctx, chunk, problems)
	}
	for chunk := range slices.Chunk(grown, topicsAtOnce) {
		m.addPartitions(ctx, chunk, problems)
	}
	return len(missing)+len(grown) > 0
}

// create creates mirrors together with their configs, so that none ever has the target's defaults.
func (m *Mirror) create(ctx context.Context, topics []*topic, problems map[string]error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	configs := readConfigs(ctx, m.Source, topics)
	for _, t := range topics {
		if problems[t.name] = atSource(configs[t.name].err); problems[t.name] != nil {
			continue
		}
		wanted, err := m.accepted(ctx, t.name, configs[t.name].wanted(nil))
		if problems[t.name] = err; err != nil {
			continue
		}
		source := mirroring.Source{
			Cluster: t.cluster, TopicID: textID(t.source.id), Address: m.Address, Created: time.Now().UnixMilli(),
		}
		rt := newTopic(t.name, append(wanted, setting{mirroring.ConfigSource, source.Config()}))
		rt.NumPartitions, rt.ReplicationFactor = int32(len(t.source.leaders)), cmp.Or(m.Replicas, -1)
		req.Topics = append(req.Topics, rt)
	}
	if len(req.Topics) == 0 {
		return
	}
	resp, err := req.RequestWith(ctx, m.Target)
	if err != nil {
		for _, rt := range req.Topics {
			problems[rt.Topic] = atTarget(err)
		}
		return
	}
	for _, st := range resp.Topics {
		switch err := kafkaerr.FromCode(st.ErrorCode, st.ErrorMessage); {
		case errors.Is(err, kerr.InvalidConfig) && kafkaerr.UnknownConfig(err, mirroring.ConfigSource):
			problems[st.Topic] = stopf("the target cannot have mirrors: it must be a balsa that has `balsa mirror`")
		case err != nil && !errors.Is(err, kerr.TopicAlreadyExists):
			problems[st.Topic] = fmt.Errorf("create the mirror: %w", atTarget(err))
		}
	}
}

// newTopic returns a topic of one partition and one replica.
func newTopic(name string, configs []setting) kmsg.CreateTopicsRequestTopic {
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, 1, 1
	for _, c := range configs {
		rt.Configs = append(rt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.name, Value: new(c.value)})
	}
	return rt
}

func (m *Mirror) addPartitions(ctx context.Context, topics []*topic, problems map[string]error) {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.UnknownTags.Set(tagged.Mirror, nil)
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{
			Topic: t.name, Count: int32(len(t.source.leaders)),
		})
	}
	resp, err := req.RequestWith(ctx, m.Target)
	if err != nil {
		return // the report names the missing partitions, and the next refresh tries again
	}
	for _, st := range resp.Topics {
		err := kafkaerr.FromCode(st.ErrorCode, st.ErrorMessage)
		if isFinal(err) && !errors.Is(err, kerr.InvalidPartitions) { // else another command was faster
			problems[st.Topic] = fmt.Errorf("add the source's new partitions: %w", atTarget(err))
		}
	}
}
