package bubble

import (
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"time"

	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// spaceInterval is the time between two looks into the files of the queues.
const spaceInterval = 2 * time.Second

// space reads the files of queues. It notes the records that a replica has removed, and checks that
// it removes enough of them.
type space struct {
	*steady
	looked time.Duration
	// blocked is the last time at which nothing could be freed: a coordinator shard had no leader, or
	// queue.version was still that of an earlier release.
	blocked time.Duration
	freed   map[raft.GroupID]map[batch.Offset]bool
	written map[entry]time.Duration // when it was first seen
}

// entry identifies an internal entry, which has no time of its own.
type entry struct {
	group    raft.GroupID
	checksum uint32
}

func entryOf(id raft.GroupID, b batch.Batch) entry { return entry{id, crc32.ChecksumIEEE(b)} }

func newSpace(w *World) *space {
	return &space{
		steady: newSteady(w), freed: map[raft.GroupID]map[batch.Offset]bool{}, written: map[entry]time.Duration{},
	}
}

func (s *space) look(image *metadata.Image, now time.Duration) {
	s.steady.look(image, now)
	shards := image.TopicByID(metadata.CoordinatorTopic)
	for number := 0; shards != nil && number < len(shards.Partitions); number++ {
		if _, works := s.workingLeader(shards, int32(number), now); !works {
			s.blocked = now
		}
	}
	if now-s.looked < spaceInterval {
		return
	}
	s.looked = now
	for _, w := range s.plan.Work {
		if t := image.Topic(w.Topic); t != nil && (w.Stays() || w.Has(plan.FarDelays) || w.Has(plan.Exceptions)) {
			s.lookAtQueue(w, t, now)
		}
	}
}

func (s *space) lookAtQueue(w plan.Work, t *metadata.Topic, now time.Duration) {
	since := now - work.FreeingTime(s.plan)
	// A changed config may leave segments of any size.
	judges := w.Stays() && s.blocked < since && !s.plan.Has(plan.AlterTopic)
	var isGarbage func(*history.Event) bool
	for number, p := range t.Partitions {
		id := raft.GroupID{Topic: t.ID, Partition: int32(number)}
		for _, replica := range p.Replicas {
			n := s.node(int32(replica))
			at := history.Event{
				Client: n.name, Outcome: history.OK, Begin: now, End: now, Topic: t.Name, Partition: id.Partition,
			}
			rewritten, others := n.batches(id)
			batches := slices.Concat(rewritten, others)
			s.noteEntries(id, batches, now)
			s.noteFreed(id, at, rewritten) // the others may have uncommitted gaps for repeated messages
			s.coverGaps(rewritten, others)
			if !judges || !s.hasLed(id, since) || !s.isWell(replica, since) {
				continue
			}
			if isGarbage == nil {
				isGarbage = s.Env.Garbage(w, since)
			}
			s.judge(s.measure(id, batches, since, isGarbage), &at)
		}
	}
}

func (s *space) judge(found check.Space, at *history.Event) {
	line := fmt.Sprintf("DEBUG %s/%d may have %d bytes: %+v\n", at.Topic, at.Partition, found.Allowed(), found)
	s.writeLine(at.Client, line)
	var report check.Report
	found.Check(at, &report)
	for _, v := range report {
		s.ViolateAt(v.Kind, at, "%s", v.Text)
	}
	if s.Env.HasHealed() {
		s.Cover("queue", string(plan.SpaceInTheEnd))
	} else {
		s.Cover("queue", string(plan.SpaceInFaults))
	}
}

// coverGaps counts the gaps for changes of groups, and those among them that came from a leader.
func (s *space) coverGaps(rewritten, others []batch.Batch) {
	hidesChanges := func(b batch.Batch) bool { // it has more entries than records
		h := b.Header()
		return isGap(b) && h.Entries() > int64(h.LastOffsetDelta)+1
	}
	if slices.ContainsFunc(rewritten, hidesChanges) {
		s.Cover("queue", string(plan.Restated))
	}
	if slices.ContainsFunc(others, hidesChanges) {
		s.Cover("queue", string(plan.GapCopied))
	}
}

func isGap(b batch.Batch) bool { return b.Header().Kind == batch.KindGap }

func (s *space) noteEntries(id raft.GroupID, batches []batch.Batch, now time.Duration) {
	for _, b := range batches {
		if e := entryOf(id, b); b.IsInternal() && s.written[e] == 0 {
			s.written[e] = now
		}
	}
}

// noteFreed adds the offsets that a replica lacks to the history, unless another one has lacked
// them.
func (s *space) noteFreed(id raft.GroupID, at history.Event, batches []batch.Batch) {
	if s.freed[id] == nil {
		s.freed[id] = map[batch.Offset]bool{}
	}
	for _, b := range batches {
		h := b.Header()
		var kept map[batch.Offset]batch.Record
		if !h.IsInternal() {
			kept = recordsOf(b)
		}
		for offset := h.BaseOffset; offset < h.NextOffset(); offset++ {
			if _, ok := kept[offset]; !ok && !s.freed[id][offset] {
				s.freed[id][offset], at.Op, at.Offset = true, history.Freed, int64(offset)
				s.Env.History.Add(at)
			}
		}
	}
}

// measure divides the batches of a replica. Internal entries from before since are garbage.
func (s *space) measure(
	id raft.GroupID, batches []batch.Batch, since time.Duration, isGarbage func(*history.Event) bool,
) check.Space {
	found := check.Space{Segment: plan.StayingSegmentBytes}
	epochs := map[batch.Epoch]bool{}
	for _, b := range batches {
		epochs[b.Header().Epoch] = true
		found.Size, found.Segment = found.Size+len(b), max(found.Segment, len(b))
		switch h := b.Header(); {
		case isGap(b):
		case h.IsInternal() && s.written[entryOf(id, b)] < since:
		case h.IsControl(): // a marker, or a recent internal entry
			found.Needed += len(b)
		default:
			for offset, r := range recordsOf(b) {
				record := history.Event{ID: history.IDOf(r.Value), Partition: id.Partition, Offset: int64(offset)}
				if !isGarbage(&record) {
					// The broker assumes that the records of a batch have the same size.
					found.Needed, found.Records = found.Needed+max(r.Size(), len(b)/int(h.Count)), found.Records+1
				}
			}
		}
	}
	found.Epochs = len(epochs)
	return found
}

// batches returns the whole batches in the files of a replica: those of rewritten segments, and others.
func (n *node) batches(id raft.GroupID) (rewritten, others []batch.Batch) {
	files, dir := n.disk.Files(), path.Join(partition.LogsDir, id.String())
	names, _ := files.ReadDir(dir)
	for _, name := range names {
		if !strings.HasSuffix(name, ".log") {
			continue
		}
		rest, _ := files.ReadFile(path.Join(dir, name))
		into := &others
		if hasGeneration(name) {
			into = &rewritten
		}
		for {
			h, err := batch.ParseHeader(rest)
			if err != nil || int(h.Length) > len(rest) {
				break
			}
			if b := batch.Batch(rest[:h.Length]); b.CheckCRC() {
				*into = append(*into, b)
			}
			rest = rest[h.Length:]
		}
	}
	return rewritten, others
}

// hasGeneration reports whether a file belongs to a segment that was rewritten.
func hasGeneration(name string) bool {
	return strings.Count(name, ".") > 1 && strings.Contains(name, ".log")
}
