package queue

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// ForeignLettersError means that a call would have to change the dead-letter topic of a queue, which
// may belong to somebody else. The caller has to name that topic itself.
type ForeignLettersError struct{ Topic string }

func (e *ForeignLettersError) Error() string {
	return "the dead letters of this queue go to " + e.Topic + ", which may belong to somebody else"
}

// foreignDeadLetters returns the dead-letter topics of groups that may belong to somebody else,
// according to the brokers.
func (q *Queues) foreignDeadLetters(ctx context.Context, groups []string) (topics []string, err error) {
	if len(groups) == 0 {
		return nil, nil
	}
	resources, err := q.describeConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, []string{ConfigDeadLetters})
	for _, r := range resources {
		for _, c := range r.Configs {
			if c.Name == ConfigDeadLetters && c.Value != nil && protocol.HasTag(&r.UnknownTags, tagged.ForeignTopic) {
				topics = append(topics, *c.Value)
			}
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics), err
}
