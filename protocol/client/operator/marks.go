package operator

import (
	"context"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

const configTiered = "remote.storage.enable"

// Marks say which kind of topic this is. Each is true only with proof.
type Marks struct {
	Queue       bool         `json:"queue,omitzero"`
	DeadLetters *DeadLetters `json:"dead_letters,omitzero"`
	Tiered      bool         `json:"tiered,omitzero"`
	Compacted   bool         `json:"compacted,omitzero"`
	AMQPQueue   string       `json:"amqp_queue,omitempty"` // see QueueNames.Other
	Mirror      *Mirror      `json:"mirror,omitzero"`
	// Complete is false if further marks may apply: the client may not describe the topic's configs,
	// or the broker does not tell.
	Complete bool `json:"complete"`
}

// DeadLetters names the sources of a dead-letter topic that the client may describe.
type DeadLetters struct {
	Queues []string `json:"queues,omitempty"` // sorted
	Groups []string `json:"groups,omitempty"` // share groups whose queue is unknown, or that have none
	More   bool     `json:"more,omitzero"`    // the brokers have left out further sources
}

// String names the first sources, as in "dead letters of jobs".
func (d *DeadLetters) String() string {
	const named = 2
	names := slices.Clone(d.Queues)
	for _, group := range d.Groups {
		names = append(names, "group "+group)
	}
	if len(names) > named || d.More {
		names = append(names[:min(len(names), named)], "others")
	}
	return "dead letters of " + strings.Join(names, " and ")
}

// Words returns the marks in words. A dead-letter topic is usually a queue too, which they omit.
func (m Marks) Words() (words []string) {
	if m.DeadLetters != nil {
		words = append(words, m.DeadLetters.String())
	} else if m.Queue {
		words = append(words, "queue")
	}
	if m.Tiered {
		words = append(words, "tiered")
	}
	if m.Compacted {
		words = append(words, "compacted")
	}
	if m.AMQPQueue != "" {
		words = append(words, "for AMQP "+m.AMQPQueue)
	}
	if m.Mirror != nil {
		words = append(words, m.Mirror.String())
	}
	return words
}

// detailTimeout limits the wait for details about some topics. A list is useful without them.
func detailTimeout(topics int) time.Duration {
	return 2*time.Second + time.Duration(topics)*time.Millisecond
}

// Marks returns the marks of topics, by name. It sends up to five requests, however many topics
// there are. After an error the marks are not Complete.
func (c *Cluster) Marks(ctx context.Context, topics ...Topic) map[string]Marks {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout(len(topics)))
	defer cancel()
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	marks := make(map[string]Marks, len(topics))
	var allowed []string // a refusal would be a line in the audit log
	own := c.QueueNames(ctx, names...)
	for _, t := range c.taggedTopics(ctx, names) {
		name := text(t.Topic)
		isQueue, _ := protocol.CountTag(&t.UnknownTags, tagged.IsQueue)
		m := Marks{Queue: isQueue == 1, AMQPQueue: own.Other(name), Mirror: MirrorOf(&t)}
		var sources queueing.Sources
		if json.Unmarshal(protocol.BytesTag(&t.UnknownTags, tagged.Sources), &sources) == nil {
			m.DeadLetters = new(DeadLetters(sources))
		}
		marks[name] = m
		if t.AuthorizedOperations <= 0 || t.AuthorizedOperations&(1<<kmsg.ACLOperationDescribeConfigs) != 0 {
			allowed = append(allowed, name)
		}
	}
	for name, values := range c.kindConfigs(ctx, allowed) {
		m := marks[name]
		m.Queue, m.Compacted, m.Tiered = values.hasPolicy(queue.AckPolicy), values.hasPolicy("compact"), values.tiered()
		m.Complete = true
		marks[name] = m
	}
	c.resolveSources(ctx, marks)
	return marks
}

// taggedTopics returns the metadata of topics with balsa's tags and the client's rights. It leaves
// out topics with an error.
func (c *Cluster) taggedTopics(ctx context.Context, names []string) []kmsg.MetadataResponseTopic {
	if len(names) == 0 {
		return nil
	}
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	req.UnknownTags.Set(tagged.WantIsQueue, nil)
	req.UnknownTags.Set(tagged.Sources, nil)
	req.UnknownTags.Set(tagged.Mirror, nil)
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, _ := req.RequestWith(ctx, c.Client)
	failed := func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != 0 }
	return slices.DeleteFunc(slices.Clone(orEmpty(resp).Topics), failed)
}

// kindConfigs returns the configs that decide the marks. It leaves out topics with an error.
func (c *Cluster) kindConfigs(ctx context.Context, topics []string) map[string]configValues {
	if len(topics) == 0 {
		return nil
	}
	resp, _ := describeConfigs(topics, queue.ConfigCleanupPolicy, configTiered).RequestWith(ctx, c.Client)
	byTopic := make(map[string]configValues, len(topics))
	for _, r := range orEmpty(resp).Resources {
		if r.ErrorCode == 0 {
			values := configValues{}
			for i := range r.Configs {
				values[r.Configs[i].Name] = text(r.Configs[i].Value)
			}
			byTopic[r.ResourceName] = values
		}
	}
	return byTopic
}

// resolveSources replaces the groups among the sources of dead letters by their queues.
func (c *Cluster) resolveSources(ctx context.Context, marks map[string]Marks) {
	var groups []string
	for _, m := range marks {
		if m.DeadLetters != nil {
			groups = append(groups, m.DeadLetters.Groups...)
		}
	}
	if len(groups) == 0 {
		return
	}
	queues, unused := c.queuesOf(ctx, groups)
	for _, m := range marks {
		if d := m.DeadLetters; d != nil {
			for _, group := range d.Groups {
				d.Queues = append(d.Queues, queues[group]...)
			}
			d.Queues = slices.Compact(slices.Sorted(slices.Values(d.Queues)))
			d.Groups = slices.DeleteFunc(d.Groups, func(group string) bool {
				// The configs of a group outlive it. Such a group is named only for want of a queue.
				return len(queues[group]) > 0 || unused[group] && len(d.Queues) > 0
			})
		}
	}
}

// queuesOf returns the queues that share groups read, as far as their coordinators answer. unused
// has the groups that read no topic, or do not exist.
func (c *Cluster) queuesOf(ctx context.Context, groups []string) (queues map[string][]string, unused map[string]bool) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, group := range groups {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group})
	}
	resp, _ := req.RequestWith(ctx, c.Client)
	readers := map[string][]string{} // by topic
	queues, unused = map[string][]string{}, map[string]bool{}
	for _, g := range orEmpty(resp).Groups {
		unused[g.GroupID] = g.ErrorCode == 0 && len(g.Topics) == 0 || g.ErrorCode == kerr.GroupIDNotFound.Code
		for _, t := range g.Topics {
			readers[t.Topic] = append(readers[t.Topic], g.GroupID)
		}
	}
	for _, t := range c.taggedTopics(ctx, slices.Sorted(maps.Keys(readers))) {
		if isQueue, _ := protocol.CountTag(&t.UnknownTags, tagged.IsQueue); isQueue == 1 {
			for _, group := range readers[text(t.Topic)] {
				queues[group] = append(queues[group], text(t.Topic))
			}
		}
	}
	return queues, unused
}
