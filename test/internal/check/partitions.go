package check

import (
	"slices"

	"balsa/test/internal/history"
)

// PassedReceives is how many messages of other partitions a worker may get while a partition waits.
// Leaders take turns in each process that receives, and partitions at each leader. The worst case
// has SQS calls that go round five nodes, and three leaders of which one has four partitions: 4 *
// (5*2 + 1).
const PassedReceives = 44

// checkPartitions checks that a group with one worker serves each partition that has a message and
// a working leader. The proof of a waiting message is that it had its first delivery afterwards.
func checkPartitions(messages []*message, led []*history.Event, r *Report) {
	var deliveries []*history.Event
	partitions := map[string]int32{} // SQS does not name them
	for _, m := range messages {
		if m.placed {
			deliveries, partitions[m.send.ID] = append(deliveries, m.deliveries...), m.place.partition
		}
	}
	slices.SortStableFunc(deliveries, func(a, b *history.Event) int { return int(a.End - b.End) })
	for _, stretch := range led {
		var passed []*history.Event
		for _, d := range deliveries {
			if d.End < stretch.Begin || d.End > stretch.End || d.Label != history.Singly {
				continue
			}
			if passed = append(passed, d); partitions[d.ID] == stretch.Partition {
				passed = nil
			}
			if len(passed) <= PassedReceives {
				continue
			}
			first := passed[len(passed)-PassedReceives-1]
			waits := func(m *message) bool { return m.waitsIn(stretch.Partition, first, d) }
			if i := slices.IndexFunc(messages, waits); i >= 0 {
				r.Add(Starved, d, "group %s got %d messages of other partitions, while %s waited in partition %d",
					d.Group, PassedReceives+1, messages[i].send.ID, stretch.Partition)
				return
			}
		}
	}
}

// waitsIn reports whether the message was deliverable in a partition from one event to another.
func (m *message) waitsIn(partition int32, first, last *history.Event) bool {
	return m.placed && m.place.partition == partition && m.send.Before(first) && m.send.Span == 0 &&
		len(m.deliveries) > 0 && m.deliveries[0].Count == 1 && m.deliveries[0].End > last.End
}
