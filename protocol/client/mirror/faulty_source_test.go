package mirror

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"balsa/log/batch"
)

// scripted is a source with the versions of Kafka 2.8, and the topic t. The test decides what its one
// partition has, so it can lose records as no balsa does.
type scripted struct {
	*kfake.Cluster

	mu      sync.Mutex // guards the fields below
	start   int64
	entries []entry
	// throttled is the number of fetches that a quota will still answer without partitions.
	throttled int
	loading   int // the same for answers without records, as while a segment comes from an archive
}

type entry struct {
	next  int64 // the offset after it
	epoch int32
	bytes []byte
}

// stored returns a batch with a value for each offset, which is text and the offset.
func stored(epoch int32, text string, offsets ...int64) entry {
	var records []batch.Record
	for _, o := range offsets {
		value := fmt.Append(nil, text, o)
		records = append(records, batch.Record{Offset: batch.Offset(o), Timestamp: 1, Key: value, Value: value})
	}
	return entry{offsets[len(offsets)-1] + 1, epoch, batch.BuildSparse(records, batch.Epoch(epoch))}
}

func withScripted(t *testing.T, configs map[string]string, test func(*world, *scripted)) {
	t.Helper()
	withVersions(t, kversion.V2_8_0(), configs, test)
}

func withVersions(t *testing.T, versions *kversion.Versions, configs map[string]string, test func(*world, *scripted)) {
	t.Helper()
	t.Parallel()
	inWorld(t, func(w *world) {
		s := &scripted{
			Cluster: kfake.MustCluster(kfake.Ports(1), kfake.ListenFn(w.network.Listen), kfake.MaxVersions(versions)),
		}
		w.Cleanup(s.Close)
		w.must(s.CreateTopic("t", 1, configs))
		for range 5 {
			s.ShufflePartitionLeaders() // raises the leader epoch
		}
		s.Control(s.answer)
		test(w, s)
	})
}

func (s *scripted) set(start int64, entries ...entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.start, s.entries = start, entries
}

func (s *scripted) end() int64 {
	if len(s.entries) == 0 {
		return s.start
	}
	return s.entries[len(s.entries)-1].next
}

func (s *scripted) answer(r kmsg.Request) (kmsg.Response, error, bool) {
	s.KeepControl()
	if r.Key() == kmsg.Fetch.Int16() {
		s.SleepControl(func() { time.Sleep(fetchWait) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch resp := r.ResponseKind().(type) {
	case *kmsg.ListOffsetsResponse:
		p := kmsg.ListOffsetsResponseTopicPartition{Offset: s.end()}
		if r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == earliest {
			p.Offset = s.start
		}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t"}}
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
		return resp, nil, true
	case *kmsg.OffsetForLeaderEpochResponse:
		p, next := kmsg.OffsetForLeaderEpochResponseTopicPartition{EndOffset: s.end()}, s.start
		for _, e := range s.entries {
			if e.epoch > r.(*kmsg.OffsetForLeaderEpochRequest).Topics[0].Partitions[0].LeaderEpoch {
				p.EndOffset = next
				break
			}
			next = e.next
		}
		resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t"}}
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
		return resp, nil, true
	case *kmsg.FetchResponse:
		if s.throttled > 0 {
			s.throttled, resp.ThrottleMillis = s.throttled-1, 1000
			return resp, nil, true
		}
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t"}}
		from := r.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, s.fetch(from))
		return resp, nil, true
	}
	return nil, nil, false
}

// fetch returns two entries, and a part of the third.
func (s *scripted) fetch(from int64) kmsg.FetchResponseTopicPartition {
	p := kmsg.NewFetchResponseTopicPartition()
	p.LogStartOffset, p.LastStableOffset, p.HighWatermark = s.start, s.end(), s.end()
	if from < s.start || from > s.end() {
		p.ErrorCode = kerr.OffsetOutOfRange.Code
		return p
	}
	if s.loading > 0 {
		s.loading--
		return p
	}
	later := slices.DeleteFunc(slices.Clone(s.entries), func(e entry) bool { return e.next <= from })
	for i, e := range later[:min(len(later), 3)] {
		if i == 2 {
			e.bytes = e.bytes[:len(e.bytes)-1]
		}
		p.RecordBatches = append(p.RecordBatches, e.bytes...)
	}
	return p
}

func TestSourceThatLosesRecordsStopsThePartition(t *testing.T) {
	first, second := stored(1, "a", 0, 1), stored(2, "a", 2, 3)
	const other = "has others than the copy at offset 2"
	for name, c := range map[string]struct {
		policy, reason string
		entries        []entry
	}{
		"shorter":          {"delete", "it ends before offset 3", []entry{first}},
		"unclean election": {"delete", other, []entry{first, stored(3, "b", 2, 3, 4)}},
		"same epoch":       {"delete", other, []entry{first, stored(2, "b", 2, 3), stored(2, "b", 4)}},
		"other records":    {"compact", other, []entry{first, stored(2, "b", 2, 3), stored(2, "b", 4)}},
		"other batches":    {"compact", other, []entry{first, stored(2, "a", 2, 3, 4)}},
		"older epoch":      {"compact", other, []entry{first, stored(1, "b", 2, 3), stored(2, "b", 4)}},
		"compacted since":  {"compact", other, []entry{first, stored(3, "b", 4)}},
	} {
		t.Run(name, func(t *testing.T) {
			withScripted(t, map[string]string{"cleanup.policy": c.policy}, func(w *world, s *scripted) {
				s.set(0, first, second)
				w.copyOnce()
				s.set(0, c.entries...)
				w.wantIncomplete(c.reason)
				w.want("the copy", w.copied("t"), "[0:a0 1:a1 2:a2 3:a3]")
				if p, _ := w.mirror().Promote(w.ctx, execute); len(p.Obstacles) != 1 || p.Executed {
					w.Errorf("%+v", p)
				}

				s.set(0, first, second, stored(4, "a", 4))
				w.copyOnce()
				w.want("when the fault is undone", w.copied("t"), "[0:a0 1:a1 2:a2 3:a3 4:a4]")
			})
		})
	}
}

func TestNewLeaderOfTheSourceIsVerified(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		s.set(0, stored(5, "a", 0), stored(5, "a", 1))
		m := w.mirror()
		w.start(m)
		time.Sleep(refreshInterval)
		w.setFilter(func(string, kmsg.Key) (arrives, answered bool) { return false, false })
		time.Sleep(time.Second)
		s.set(0, stored(5, "a", 0), stored(6, "b", 1), stored(6, "b", 2))
		s.ShufflePartitionLeaders()
		w.setFilter(nil)
		time.Sleep(3 * refreshInterval)
		w.wantText(m.Report().Problems, "has others than the copy at offset 1")
		w.want("the copy", w.copied("t"), "[0:a0 1:a1]")
	})
}

func TestHolesAndLargeOffsets(t *testing.T) {
	withScripted(t, map[string]string{"cleanup.policy": "compact"}, func(w *world, s *scripted) {
		const start = 5_000_000_000
		s.set(start)
		w.copyOnce()
		w.want("an empty source", summary(w.status()), "[t:caught up:0]")

		s.set(start, stored(1, "", start+5, start+7), stored(1, "", start+8), stored(2, "", start+20, start+21))
		w.copyOnce()
		w.want("holes", w.copied("t"), fmt.Sprint([]string{
			"5000000005:5000000005", "5000000007:5000000007", "5000000008:5000000008",
			"5000000020:5000000020", "5000000021:5000000021",
		}))
		s.set(start, stored(2, "", start+8), stored(2, "", start+22)) // the copy's last batch is compacted away
		w.copyOnce()
		w.wantText(w.copied("t"), "5000000022:")
	})
}

// TestLastBatchMayBeCompactedOnEitherSide lets the source's replicas differ in how far they have compacted.
func TestLastBatchMayBeCompactedOnEitherSide(t *testing.T) {
	withScripted(t, map[string]string{"cleanup.policy": "compact"}, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0, 2))
		w.copyOnce()
		s.set(0, stored(1, "a", 0, 1, 2), stored(1, "a", 3, 4, 5))
		w.copyOnce()
		s.set(0, stored(1, "a", 3, 5), stored(1, "a", 6))
		w.copyOnce()
		w.want("the copy", w.copied("t"), "[0:a0 2:a2 3:a3 4:a4 5:a5 6:a6]")
	})
}

func TestCopyWithoutTheLogStartIsIncomplete(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0), stored(1, "a", 1))
		w.copyOnce()
		s.set(1, stored(1, "a", 1))
		w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) { return key != kmsg.Produce, true })
		if err := w.mirror().Run(w.ctx, true); !errors.Is(err, ErrIncomplete) {
			w.Errorf("the copy ends with %v", err)
		}
		w.setFilter(nil)
		w.copyOnce()
		w.want("the copy", w.copied("t"), "[1:a1]")
	})
}

// Redpanda had these versions until 25.2.
func TestSourceWithoutTopicIDs(t *testing.T) {
	configs := map[string]string{"delete.retention.ms": "-1"}
	withVersions(t, kversion.V2_3_0(), configs, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		w.copyOnce()
		w.want("tombstones stay", w.configs("t", "delete.retention.ms"), "[3153600000000]")
		s.set(0, stored(1, "anew", 0), stored(1, "anew", 1))
		w.wantIncomplete("has others than the copy at offset 0")
	})
}

func TestSlowArchiveOfTheSourceIsNoLoss(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		w.copyOnce()
		s.mu.Lock()
		s.loading = 40
		s.mu.Unlock()
		w.copyOnce()
	})
}

func TestQuotaOfTheSourceIsNoProblem(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		s.mu.Lock()
		s.throttled = 10
		s.mu.Unlock()
		m := w.mirror()
		w.start(m)
		time.Sleep(refreshInterval)
		w.want("while it is throttled", fmt.Sprint(summary(m.Report()), m.Report().Problems), "[t:unknown:?] []")
		time.Sleep(patience)
		w.want("afterwards", w.copied("t"), "[0:a0]")
	})
}

func TestDistantLogStartInsideABatch(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		const far = 3_000_000_000_000 // more than one write can skip
		s.set(far+1, stored(1, "", far, far+1))
		w.copyOnce()
		w.want("the copy", w.copied("t"), "[3000000000001:3000000000001]")
	})
}

// message returns a message of format 0 or 1 without a key.
func message(magic, attributes byte, offset int64, value []byte) entry {
	body := []byte{magic, attributes}
	if magic == 1 {
		body = binary.BigEndian.AppendUint64(body, 1000)
	}
	body = binary.BigEndian.AppendUint32(body, ^uint32(0))
	body = append(binary.BigEndian.AppendUint32(body, uint32(len(value))), value...)
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(offset)), uint32(len(body)+4))
	return entry{offset + 1, -1, append(binary.BigEndian.AppendUint32(head, crc32.ChecksumIEEE(body)), body...)}
}

func TestOldMessageFormats(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		var compressed bytes.Buffer
		z := gzip.NewWriter(&compressed)
		z.Write(slices.Concat(message(1, 0, 0, []byte("c")).bytes, message(1, 0, 1, []byte("d")).bytes))
		z.Close()
		old := []entry{
			message(0, 0, 0, []byte("a")), message(1, 0, 1, []byte("b")),
			message(1, byte(batch.CodecGzip), 3, compressed.Bytes()),
		}
		s.set(0, old...)
		w.copyOnce()
		// One block that is stored as it is, behind Kafka's header with the wrong checksum.
		inner := message(0, 0, 4, []byte("e")).bytes
		frame := slices.Concat([]byte{4, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x1a, byte(len(inner)), 0, 0, 0x80}, inner)
		s.set(0, append(old, message(0, byte(batch.CodecLZ4), 4, append(frame, 0, 0, 0, 0)), stored(1, "f", 5))...)
		w.copyOnce()
		w.want("the copy", w.copied("t"), "[0:a 1:b 2:c 3:d 4:e 5:f5]")
	})
}

func TestDamagedBatchStopsThePartition(t *testing.T) {
	withScripted(t, nil, func(w *world, s *scripted) {
		damaged := stored(1, "a", 1)
		damaged.bytes[len(damaged.bytes)-2] ^= 1
		s.set(0, stored(1, "a", 0), damaged)
		w.wantIncomplete("t/0: the source's log is damaged at offset 1")
		w.want("the records before it", w.copied("t"), "[0:a0]")
	})
}

func TestUnknownConfigIsNamedAndStopsNothing(t *testing.T) {
	withScripted(t, map[string]string{"cleanup.policy": "compact", "kfake.odd": "1"}, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		w.copyOnce()
		w.want("records and policy", fmt.Sprint(w.copied("t"), w.configs("t", "cleanup.policy")), "[0:a0] [compact]")
		w.wantText(w.told(), "the config kfake.odd=1 is not copied")
	})
}

// FuzzCollect feeds the parsers of a source's bytes. A run must consist of whole batches in order.
func FuzzCollect(f *testing.F) {
	f.Add(slices.Concat(stored(1, "a", 0, 2).bytes, stored(1, "a", 5).bytes))
	f.Add(slices.Concat(message(0, 0, 0, []byte("a")).bytes, message(1, 0, 1, nil).bytes, stored(1, "a", 5).bytes))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := &cursor{partition: partition{topic: &topic{}}}
		r, err := c.collect(data)
		for rest, next := r.batches, batch.Offset(0); err == nil && len(rest) > 0; {
			h, err := batch.ParseHeader(rest)
			if err != nil || h.BaseOffset < next || int(h.Length) > len(rest) {
				t.Fatalf("%+v after offset %d: %v", h, next, err)
			}
			rest, next = rest[h.Length:], h.NextOffset()
		}
		_, _ = c.verify(data, true)
	})
}
