package queue

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
)

// duplicateKey is the key of a bool in the Context of a record. Kafka's ProduceResult has no field
// for it.
type duplicateKey struct{}

// IsDuplicate says whether Send did not store a message, because the queue has one with the same id
// or content (Spec.Deduplicate, Spec.Unique). That is no error. IDOf then names the earlier message,
// which keeps its own value, priority and delay.
func IsDuplicate(r *kgo.Record) bool {
	return r.Context != nil && r.Context.Value(duplicateKey{}) == true
}

func setDuplicate(r *kgo.Record, duplicate bool) {
	if duplicate == IsDuplicate(r) {
		return
	}
	if r.Context == nil {
		r.Context = context.Background()
	}
	r.Context = context.WithValue(r.Context, duplicateKey{}, duplicate)
}

// adviceTimeout bounds Ineffective, which must not hold up a sender while a node is down.
const adviceTimeout = 2 * time.Second

// Ineffective returns a sentence for each header of a message that the settings of a queue make
// pointless: an id that the queue does not look at, or a priority for an ordered group. It says nothing
// about settings that the client may not see, or cannot read now.
func (q *Queues) Ineffective(ctx context.Context, queue string, headers []kgo.RecordHeader) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	if id, _ := headerOf(headers, deduplicationHeader); len(id) > 0 {
		if d, err := q.deduplicationOf(ctx, queue); err == nil && d.known && !d.ids {
			notes = append(notes, fmt.Sprintf("the deduplication id has no effect: %s was created without "+
				"--deduplicate and --unique (topic config %s), so it stores every message", queue, ConfigDeduplication))
		}
	}
	normal := Normal.Header()
	if level, ok := headerOf(headers, normal.Key); ok && !slices.Equal(level, normal.Value) {
		for _, group := range q.orderedGroups(ctx, queue) {
			notes = append(notes, fmt.Sprintf("the priority has no effect for group %s, which is ordered", group))
		}
	}
	return notes
}

// headerOf returns the first header with a name, as brokers do.
func headerOf(headers []kgo.RecordHeader, name string) (value []byte, found bool) {
	i := slices.IndexFunc(headers, func(h kgo.RecordHeader) bool { return h.Key == name })
	if i < 0 {
		return nil, false
	}
	return headers[i].Value, true
}

// orderedGroups returns the ordered groups of a queue that the client can find. It lists the cluster's
// groups only if none has the queue's name, because that is slow.
func (q *Queues) orderedGroups(ctx context.Context, queue string) []string {
	own, _ := q.Describe(ctx, queue)
	groups := shareGroups(own).of(queue)
	if len(groups) == 0 {
		groups, _ = q.groupsOf(ctx, queue, "")
	}
	configs, _ := q.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, ConfigOrdering)
	return slices.DeleteFunc(groups, func(group string) bool { return configs[group][ConfigOrdering] != "key" })
}

// deduplicating says which messages a queue takes for duplicates.
type deduplicating struct {
	known   bool // the client may see the configs
	ids     bool
	content bool // of messages without an id
	unique  bool // until the first message is done, not within a window
	ranks   bool // the queue has numeric priorities, which a redrive keeps
}

func (q *Queues) deduplicationOf(ctx context.Context, queue string) (deduplicating, error) {
	all, err := q.configs(ctx, kmsg.ConfigResourceTypeTopic, []string{queue},
		ConfigDeduplication, ConfigUntil, queueing.ConfigMaxPriority)
	configs, known := all[queue]
	by := configs[ConfigDeduplication]
	ids := by != "" && by != "none"
	ranks, _ := strconv.Atoi(configs[queueing.ConfigMaxPriority]) // 0 if it is not set
	return deduplicating{known, ids, by == DeduplicateContent, ids && configs[ConfigUntil] == untilDone, ranks > 0}, err
}
