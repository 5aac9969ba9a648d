package partition

import (
	"bytes"
	"fmt"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
)

// A leader that took its state from another leader passes on a state that still has the
// transactions that were open there. Nothing was written in between.
func TestReindexFromAReindexedState(t *testing.T) {
	replica := func(state []byte) *machine {
		plog, _, err := log.Open("data/log", log.Options{FS: vfs.NewMem()})
		if err != nil {
			t.Fatal(err)
		}
		if err := plog.Reset(1, 100, 0, state); err != nil {
			t.Fatal(err)
		}
		m := replicaOf(plog).machine
		if err := m.Restore(state); err != nil {
			t.Fatal(err)
		}
		return m
	}
	var entries []raft.Entry
	next := log.Offset(100)
	for i, b := range []batch.Batch{
		transactional(t, 3, 0, 0, "aborted"), batch.EndTransaction{ProducerID: 3}.Build(1), transactional(t, 3, 0, 1, "open"),
	} {
		b.Stamp(next, 1)
		next = b.Header().NextOffset()
		entries = append(entries, raft.Entry{Index: log.Index(i + 1), Header: b.Header(), Payload: b})
	}
	first := replica(nil)
	first.Apply(entries)
	second := replica(first.Snapshot())
	second.Reindex(entries)
	third := replica(second.Snapshot())
	third.Reindex(entries)
	for i, m := range []*machine{first, second, third} {
		if got, err := m.p.plog.AbortedTxns(0, 200); err != nil || fmt.Sprint(got) != "[{3 100 101 102}]" {
			t.Errorf("replica %d: aborted %v, %v", i+1, got, err)
		}
	}
}

// A follower that takes a leader's state, and then the entries which that state covers, finds the
// same aborted transactions. That holds even if it is restarted in between.
func TestReindex(t *testing.T) {
	plog, _, err := log.Open("data/log", log.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	leader := replicaOf(plog).machine
	entries := []raft.Entry{}
	next := log.Offset(100)
	add := func(b batch.Batch) {
		b.Stamp(next, 1)
		e := raft.Entry{Index: log.Index(len(entries) + 1), Header: b.Header()}
		if e.Header.IsControl() {
			e.Payload = b
		}
		next = e.Header.NextOffset()
		entries = append(entries, e)
	}
	leader.p.hw.Store(100)
	before := produced(0, 0, 5, 90) // of a transaction that began before the follower's log
	before.Attributes |= batch.AttrTransactional
	leader.producers.applyBatch(before)
	add(transactional(t, 2, 0, 0, "a", "b"))          // 100
	add(transactional(t, 1, 0, 5, "c"))               // 102
	add(batch.EndTransaction{ProducerID: 1}.Build(1)) // 103: aborts 90..102
	add(transactional(t, 3, 0, 0, "d"))               // 104
	add(batch.EndTransaction{ProducerID: 2}.Build(1)) // 105: aborts 100..
	add(batch.EndTransaction{ProducerID: 3, Commit: true}.Build(1))
	add(batch.EndTransaction{ProducerID: 4}.Build(1)) // 107: ends no transaction
	add(transactional(t, 3, 0, 1, "e"))               // 108: stays open
	leader.Apply(entries)
	state := leader.Snapshot()

	followerLog, _, err := log.Open("data/log", log.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	if err := followerLog.Reset(1, 100, 0, nil); err != nil {
		t.Fatal(err)
	}
	follower := replicaOf(followerLog).machine
	if err := follower.Restore(state); err != nil {
		t.Fatal(err)
	}
	if follower.p.highWatermark() != 100 {
		t.Errorf("high watermark %d before anything came", follower.p.highWatermark())
	}
	for i, e := range entries {
		follower.Reindex([]raft.Entry{e})
		if i == 3 {
			if got := follower.p.lastStableOffset(); got != 100 {
				t.Errorf("last stable offset %d in the middle, want 100", got)
			}
			saved := follower.Snapshot()
			if err := followerLog.Reset(5, 105, 1, saved); err != nil { // the log continues at the saved position
				t.Fatal(err)
			}
			follower = replicaOf(followerLog).machine
			if err := follower.Restore(saved); err != nil {
				t.Fatal(err)
			}
			if got := follower.p.lastStableOffset(); got != 100 {
				t.Errorf("last stable offset %d after a restart in the middle, want 100", got)
			}
		}
	}
	want, err := followerLog.AbortedTxns(0, 200)
	if err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(want) != "[{2 100 105 104}]" { // Reset removed the earlier one
		t.Errorf("aborted: %v", want)
	}
	add(batch.EndTransaction{ProducerID: 3}.Build(1))
	follower.Apply(entries[len(entries)-1:])
	leader.Apply(entries[len(entries)-1:])
	if !bytes.Equal(follower.Snapshot(), leader.Snapshot()) {
		t.Errorf("follower %x\nleader   %x", follower.Snapshot(), leader.Snapshot())
	}
	for _, l := range []*log.Log{plog, followerLog} {
		txns, err := l.AbortedTxns(106, 200)
		if err != nil || fmt.Sprint(txns) != "[{3 108 109 110}]" {
			t.Errorf("aborted: %v, %v", txns, err)
		}
	}
}

// After a restart, or in a restore, the log has the covered entries before Reindex gets them. The high
// watermark is then beyond each of their markers.
func TestReindexOfALogThatHasTheEntries(t *testing.T) {
	open := func() *log.Log {
		plog, _, err := log.Open("data/log", log.Options{FS: vfs.NewMem()})
		if err != nil {
			t.Fatal(err)
		}
		return plog
	}
	plog := open()
	var entries []raft.Entry
	for i, b := range []batch.Batch{
		transactional(t, 1, 0, 0, "a"), batch.EndTransaction{ProducerID: 1}.Build(1),
		transactional(t, 2, 0, 0, "b"), batch.EndTransaction{ProducerID: 2}.Build(1),
	} {
		if err := plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushNow); err != nil {
			t.Fatal(err)
		}
		entries = append(entries, raft.Entry{Index: log.Index(i + 1), Header: b.Header(), Payload: b})
	}
	leader, follower := replicaOf(open()).machine, replicaOf(plog).machine
	leader.Apply(entries)
	if err := follower.Restore(leader.Snapshot()); err != nil {
		t.Fatal(err)
	}
	follower.Reindex(entries)
	if got, err := plog.AbortedTxns(0, 4); err != nil || len(got) != 2 {
		t.Errorf("aborted %v, %v", got, err)
	}
}
