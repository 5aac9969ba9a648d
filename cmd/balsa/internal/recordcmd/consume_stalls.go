package recordcmd

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/operator"
)

// stallTime is how long a reader waits for a partition before it asks whether the archive is the
// cause.
const stallTime = 3 * time.Second

// stalls finds partitions that wait for the archive. The client does not report them: it repeats a
// fetch after KAFKA_STORAGE_ERROR, and a slow store gives only empty answers.
type stalls struct {
	client   *kgo.Client
	cluster  *operator.Cluster
	progress *readProgress
	from     Position
	warn     func(error) // nil: the search is off

	// waited is the time in polls since the last search. The time of a slow output does not count.
	waited  time.Duration
	before  map[operator.Partition]int64 // the next offsets at the last search
	stalled *operator.ArchiveError       // the result of the last search
}

// polled notes a poll, and searches when it is time.
func (s *stalls) polled(ctx context.Context, took time.Duration) {
	if s.waited += took; s.waited >= stallTime {
		s.look(ctx)
	}
}

// look searches now. It warns once when a stall begins.
func (s *stalls) look(ctx context.Context) {
	if s.warn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	if has, err := s.cluster.HasArchive(ctx); err == nil && !has {
		s.warn = nil
		return
	}
	now := s.progress.positions()
	stalled := s.search(ctx, now)
	if stalled == nil && s.from.Kind == fromTime {
		stalled = s.searchByTime(ctx, now)
	}
	if stalled != nil && s.stalled == nil {
		s.warn(stalled)
	}
	s.waited, s.before, s.stalled = 0, now, stalled
}

// search returns the error of a partition that has not moved, and whose next record does not come
// from the archive.
func (s *stalls) search(ctx context.Context, now map[operator.Partition]int64) *operator.ArchiveError {
	still, names := map[operator.Partition]int64{}, map[string]bool{}
	for p, next := range now {
		if before, known := s.before[p]; known && before == next && next >= 0 {
			still[p], names[p.Topic] = next, true
		}
	}
	if len(still) == 0 {
		return nil
	}
	topics, _ := s.cluster.Topics(ctx, slices.Collect(maps.Keys(names))...) // the next search tries again
	archived := s.cluster.Archived(ctx, topics...)
	for _, topic := range topics {
		for _, p := range topic.All() {
			next, waits := still[p]
			if !waits || next >= archived[p].End {
				continue
			}
			// The client may be further than the last record: it passes over markers and aborted
			// records.
			next = max(next, archived[p].Start)
			details, _ := kadm.NewClient(s.client).ListTopics(ctx, p.Topic)
			reached, found := nextRecord(ctx, s.client, details[p.Topic], p.Number, next, stallTime/3)
			if !found && reached == next {
				return &operator.ArchiveError{Partition: p}
			}
		}
	}
	return nil
}

// searchByTime returns the error of a partition whose first offset is still unknown, because the
// time of --from cannot be looked up in the archive.
func (s *stalls) searchByTime(ctx context.Context, now map[operator.Partition]int64) *operator.ArchiveError {
	unknown := func(p operator.Partition) bool { return now[p] < 0 && s.before[p] < 0 }
	names := map[string]bool{}
	for p := range now {
		if unknown(p) {
			names[p.Topic] = true
		}
	}
	if len(names) == 0 {
		return nil
	}
	_, err := s.cluster.OffsetsAtByName(ctx, time.UnixMilli(s.from.millis), slices.Collect(maps.Keys(names)), unknown)
	stalled, _ := errors.AsType[*operator.ArchiveError](err)
	return stalled
}

// positions returns the next offset of each partition; negative: unknown.
func (p *readProgress) positions() map[operator.Partition]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[operator.Partition]int64{}
	for topic, partitions := range p.next {
		for partition, next := range partitions {
			all[operator.Partition{Topic: topic, Number: partition}] = next
		}
	}
	return all
}

// follow moves the next offsets behind fetched records, for a reader without an end.
func (p *readProgress) follow(fetches kgo.Fetches) {
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if n := len(f.Records); n > 0 {
			p.skip(f.Topic, f.Partition, f.Records[n-1].Offset+1)
		}
	})
}

// beginAt notes where a member of a group without an end begins in its new partitions. A partition
// without a commit begins at from.
func (p *readProgress) beginAt(from Position, offsets map[string]map[int32]kgo.Offset) {
	for topic, partitions := range offsets {
		for partition, offset := range partitions {
			at := offset.EpochOffset().Offset
			switch {
			case offset == kgo.NewOffset().AtStart():
				at = 0
			case offset == from.offset() && from.Kind == fromTime:
				at = -1
			}
			p.assign(topic, partition, at)
		}
	}
}
