package partition

import (
	"bytes"
	"runtime"
	"testing"

	"balsa/internal/wire"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// The snapshot for a checkpoint needs little memory, and ignores later changes.
func TestCheckpointOfALargeWindow(t *testing.T) {
	f := newQueue(t, nil, nil)
	window := share.New(0)
	for o := range share.Offset(1000) {
		runs := make([]share.Run, 1000)
		for i := range runs {
			at := o*1000 + share.Offset(i)
			runs[i] = share.Run{First: at, Last: at, Until: 1<<42 + int64(at%2)<<34}
		}
		window.Apply(share.Change{Runs: runs})
	}
	state := append(window.AppendTo([]byte{1, 1, 'g'}), 0) // one group, and no deletions
	groups, err := delivery.DecodeSnapshot(&wire.Decoder{B: state}, true)
	f.must(err)
	m := replicaOf(f.partition().plog).machine
	m.p.catalog.Store(f.partition().archived())
	m.p.delivery.Restore(groups)
	want := m.Snapshot()

	pieces := (&observed{StateMachine: m}).StreamSnapshot
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	stream, rest := pieces(), want
	m.p.delivery.AdvanceStart(500_000) // too late for this snapshot
	for piece := range stream {
		var ok bool
		if rest, ok = bytes.CutPrefix(rest, piece); !ok {
			t.Fatalf("the pieces differ from the snapshot after %d bytes", len(want)-len(rest))
		}
	}
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; len(rest) > 0 || used > uint64(len(want)/2) {
		t.Errorf("%d of %d bytes are missing, and %d were allocated", len(rest), len(want), used)
	}
	f.must(m.Restore(want))
	if !bytes.Equal(deliveryState(m.p), state) {
		t.Error("the restored window differs")
	}
}
