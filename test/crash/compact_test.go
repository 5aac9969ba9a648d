//go:build crash

package crash

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/test/harness"
	"balsa/test/load"
)

const (
	compactTopic = "compacted"
	// compactPartitions are few, so that a short run compacts each of them several times: only the
	// second time removes tombstones.
	compactPartitions = 6
	keysOfProducer    = 60
	// deleteEvery is how often a key is deleted: if its number is a multiple of deleteEvery, the
	// write is a tombstone.
	deleteEvery = 7
)

// keyWriter writes to its own keys of one partition. The writes are numbered, and the number is in
// the header and the value.
type keyWriter struct {
	partition int32
	name      string

	mu      sync.Mutex
	count   int            // of all writes
	written map[string]int // the last number of each key
	acked   map[string]int
}

func deletes(n int) bool { return n%deleteEvery == 0 }

func (w *keyWriter) write(p *load.Producer, rng *rand.Rand) {
	w.mu.Lock()
	w.count++
	// Now and then a key gets no more writes. If its last write is a tombstone, compaction removes
	// that in the end.
	key := fmt.Sprintf("%s-%d", w.name, w.count/20+rng.IntN(keysOfProducer))
	w.written[key]++
	n := w.written[key]
	w.mu.Unlock()
	r := &kgo.Record{
		Topic: compactTopic, Partition: w.partition, Key: []byte(key),
		Headers: []kgo.RecordHeader{{Key: "n", Value: []byte(strconv.Itoa(n))}},
	}
	if !deletes(n) {
		r.Value = fmt.Appendf(nil, "%d %s", n, strings.Repeat("x", rng.IntN(500)))
	}
	p.Produce("key "+key, r, func(*kgo.Record) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.acked[key] = max(w.acked[key], n)
	})
}

// known returns the last acknowledged write of each key.
func (w *keyWriter) known() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.acked)
}

// judge checks the latest values that a reader from offset 0 has found. acked has the acknowledged
// writes at the time when it began. It is an error if one of them is missing, or if an older value
// came back. Keys with a later write are not judged: compaction may have replaced the acknowledged
// record by one behind the offset at which the reader stopped.
func (w *keyWriter) judge(seen, acked map[string]int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var errs []error
	for key, n := range acked {
		if w.written[key] > n {
			continue
		}
		if got, ok := seen[key]; ok && got < n || !ok && !deletes(n) { // a tombstone may be gone already
			errs = append(errs, fmt.Errorf("key %s: write %d was acknowledged; a reader from offset 0 knows %d (%v)",
				key, n, got, ok))
		}
	}
	return errors.Join(errs...)
}

// compactSuite is a cluster that compacts its logs all the time, slowly.
type compactSuite struct {
	*suite
	writers []*keyWriter
	writing *load.Load
	// removed says that a reader found no record of some key, so compaction has removed a tombstone.
	removed bool
}

func newCompactSuite(t *testing.T) *compactSuite {
	s := &compactSuite{suite: newSuite(t, *nodes, func(o *harness.Options) {
		o.Flags = append(o.Flags, "--log-cleaner-backoff=50ms", "--log-cleaner-io-max-bytes-per-second=1500000", "--log-cleaner-dedupe-buffer=1048576")
	})}
	s.CreateTopic(compactTopic, compactPartitions, min(3, *nodes),
		"cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01", "internal.segment.bytes=100000", "delete.retention.ms=500")
	for p := range int32(compactPartitions) {
		s.writers = append(s.writers, &keyWriter{partition: p, name: fmt.Sprintf("p%d", p), written: map[string]int{}, acked: map[string]int{}})
	}
	var err error
	s.writing, err = load.Start(s.Context(), load.Config{
		Brokers: s.Brokers, Producers: compactPartitions, Rate: float64(*rate),
		Options: []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(2 * time.Millisecond)},
		Writer: func(p *load.Producer) func() {
			rng := rand.New(rand.NewPCG(*seed, uint64(p.ID)))
			return func() { s.writers[p.ID].write(p, rng) }
		},
	})
	s.Must(err)
	s.Cleanup(s.writing.Close)
	return s
}

// readAll reads partitions from offset 0 to their ends with an ordinary consumer, and checks the
// result.
func (s *compactSuite) readAll() error {
	acked, seen := make([]map[string]int, len(s.writers)), make([]map[string]int, len(s.writers))
	for p, w := range s.writers {
		acked[p], seen[p] = w.known(), map[string]int{}
	}
	var wrong error // the first
	next := make([]int64, len(s.writers))
	err := s.Read(s.Within(timeout), compactTopic, func(r *kgo.Record) {
		err := note(seen[r.Partition], string(r.Key), string(r.Headers[0].Value), r.Value)
		if r.Offset < next[r.Partition] {
			err = fmt.Errorf("it comes after offset %d", next[r.Partition]-1)
		}
		if err != nil && wrong == nil {
			wrong = fmt.Errorf("partition %d, offset %d: %w", r.Partition, r.Offset, err)
		}
		next[r.Partition] = r.Offset + 1
	})
	if err := errors.Join(err, wrong); err != nil {
		return err
	}
	var errs []error
	for p, w := range s.writers {
		errs = append(errs, w.judge(seen[p], acked[p]))
		for key := range acked[p] {
			s.removed = s.removed || seen[p][key] == 0
		}
	}
	return errors.Join(errs...)
}

// note takes a record; writes of a key come in order.
func note(seen map[string]int, key, header string, value []byte) error {
	n, err := strconv.Atoi(header)
	if err != nil {
		return err
	}
	if n <= seen[key] {
		return fmt.Errorf("key %s: write %d after write %d", key, n, seen[key])
	}
	if deletes(n) != (value == nil) || value != nil && !bytes.HasPrefix(value, fmt.Appendf(nil, "%d ", n)) {
		return fmt.Errorf("key %s: write %d has the value %q", key, n, value)
	}
	seen[key] = n
	return nil
}

// replayJournal completes the segments of a killed node, as its next start would.
func replayJournal(dataDir string) error {
	j, err := journal.Open(journal.Config{FS: vfs.OS{}, Root: dataDir})
	if err != nil {
		return err
	}
	return j.Close()
}

// readReplica reads a replica from the disk of a stopped node. It returns up to which offset the
// replica is compacted, and the number of keys without any record left.
func (s *compactSuite) readReplica(dir string, w *keyWriter) (cleaned log.Offset, gone int, err error) {
	l, _, err := log.Open(dir, log.Options{})
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	seen := map[string]int{}
	for at := l.FirstOffset(); at < l.NextOffset(); {
		slice, err := l.Read(at, l.NextOffset(), 1<<20, true)
		if err != nil {
			return 0, 0, err
		}
		raw, err := slice.AppendTo(nil)
		slice.Release()
		if err != nil {
			return 0, 0, fmt.Errorf("%s: read at offset %d: %w", dir, at, err)
		}
		if slice.NextOffset == at {
			return 0, 0, fmt.Errorf("%s: a read at offset %d of %d ends there", dir, at, l.NextOffset())
		}
		for at = slice.NextOffset; len(raw) > 0; {
			h, err := batch.ParseHeader(raw)
			if err != nil {
				return 0, 0, fmt.Errorf("%s: batch at %d: %w", dir, at, err)
			}
			if !batch.Batch(raw[:h.Length]).CheckCRC() {
				return 0, 0, fmt.Errorf("%s: batch at %d: wrong CRC", dir, h.BaseOffset)
			}
			for r := batch.Batch(raw[:h.Length]).Records(batch.MaxLen); r.Next(); {
				rec := r.Record()
				if err := note(seen, string(rec.Key), string(rec.Headers[0].Value), rec.Value); err != nil {
					return 0, 0, fmt.Errorf("%s, offset %d: %w", dir, rec.Offset, err)
				}
			}
			raw = raw[h.Length:]
		}
	}
	return l.CleanedTo(), len(w.known()) - len(seen), w.judge(seen, w.known())
}

// replicas returns the directories of a node's replicas of the topic, by partition.
func (s *compactSuite) replicas(n *harness.Node) map[int32]string {
	s.Helper()
	ctx := s.Within(timeout)
	topics, err := s.Admin.ListTopics(ctx, compactTopic)
	s.Must(err)
	id := topics[compactTopic].ID
	dirs := map[int32]string{}
	for p := range int32(compactPartitions) {
		dir := filepath.Join(n.DataDir, "logs", fmt.Sprintf("%x-%d", id[:], p))
		if _, err := os.Stat(dir); err == nil {
			dirs[p] = dir
		}
	}
	return dirs
}

// unfinished counts the replicas of a killed node whose compaction was interrupted: beside a
// segment there is its replacement.
func unfinished(dirs map[int32]string) (n int) {
	for _, dir := range dirs {
		names, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		places := map[string]int{}
		for _, name := range names {
			place, _, _ := strings.Cut(filepath.Base(name), ".")
			places[place]++
		}
		for _, k := range places {
			if k > 1 {
				n++
				break
			}
		}
	}
	return n
}

// awaitCompaction waits for a limited time until a replica is being compacted.
func awaitCompaction(dirs map[int32]string) {
	for deadline := time.Now().Add(3 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if unfinished(dirs) > 0 {
			return
		}
	}
}

// TestKillDuringCompaction kills one or all nodes with SIGKILL while their logs are being compacted
// under load. A reader from offset 0 must always find the latest value of each key, and never an
// older or a deleted one. In the end the same must hold for each replica on disk.
func TestKillDuringCompaction(t *testing.T) {
	s := newCompactSuite(t)
	dirs := map[int32]map[int32]string{}
	for _, n := range s.Cluster.Nodes {
		dirs[n.ID] = s.replicas(n)
	}
	interrupted := 0
	// A few rounds may end before a kill meets a compaction, or before any tombstone is removed.
	const extraRounds = 15
	for round := range *rounds + extraRounds {
		if round >= *rounds && interrupted > 0 && s.removed {
			break
		}
		s.pause(2 * time.Second)
		victims := []*harness.Node{s.Cluster.Nodes[s.Rand.IntN(len(s.Cluster.Nodes))]}
		if round%5 == 4 {
			victims = s.Cluster.Nodes
		}
		if s.Rand.IntN(4) > 0 {
			awaitCompaction(dirs[victims[0].ID])
		}
		for _, n := range victims {
			s.Must(n.Kill())
			interrupted += unfinished(dirs[n.ID])
		}
		if len(victims) == 1 {
			s.pause(2 * time.Second) // so that the node has to catch up through gaps
		}
		s.Must(s.Cluster.Restore(s.Within(timeout), victims...))
		if err := s.readAll(); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
	if err := s.writing.Stop(s.Within(timeout)); err != nil {
		t.Errorf("producers: %v", err)
	}
	s.Must(s.readAll())
	time.Sleep(3 * time.Second) // a follower hears only a moment later that the last records are committed
	for _, n := range s.Cluster.Nodes {
		s.Must(n.Kill())
		s.Must(replayJournal(n.DataDir))
	}
	total, absent := 0, 0
	for _, n := range s.Cluster.Nodes {
		for p, dir := range dirs[n.ID] {
			cleaned, gone, err := s.readReplica(dir, s.writers[p])
			if err != nil {
				t.Fatalf("%s, partition %d: %v", n.Name, p, err)
			}
			if cleaned == 0 {
				t.Errorf("%s, partition %d was never compacted", n.Name, p)
			}
			total += int(cleaned)
			absent += gone
		}
	}
	if absent == 0 {
		t.Error("no tombstone was ever removed")
	}
	if interrupted == 0 {
		t.Error("no kill met a compaction: the test proves nothing")
	}
	written := 0
	for _, w := range s.writers {
		for _, key := range slices.Collect(maps.Values(w.written)) {
			written += key
		}
	}
	t.Logf("%d writes, %d compactions interrupted by kills, %d offsets compacted and %d tombstones gone on all replicas", written, interrupted, total, absent)
}
