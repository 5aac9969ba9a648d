package log

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"balsa/log/vfs"
)

// A streamed checkpoint opens like any other. One that fails halfway leaves the earlier one.
func TestStreamCheckpoint(t *testing.T) {
	disk := vfs.NewFault(newMem(t), nil)
	config := Config{SegmentBytes: 1 << 20}
	l, _ := open(t, disk, config)
	state := randomBytes(rand.New(rand.NewPCG(1, 1)), 3*maxCheckpointBuffer)
	head, rest := Checkpoint{State: state[:10]}, slices.Chunk(state[10:], 1000)
	if size, err := l.StreamCheckpoint(head, rest); err != nil || size != len(state)-10 {
		t.Fatalf("%d bytes, %v", size, err)
	}

	reads := 0
	growing := func(yield func([]byte) bool) {
		reads++
		yield(make([]byte, reads))
	}
	if _, err := l.StreamCheckpoint(head, growing); err == nil {
		t.Error("a state that changes its size was saved")
	}
	disk.Inject(vfs.Fail(vfs.OpWrite).On(checkpointName + tempSuffix).Nth(2))
	if _, err := l.StreamCheckpoint(Checkpoint{}, rest); !errors.Is(err, syscall.EIO) {
		t.Errorf("the second write failed, and the error is %v", err)
	}

	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, saved := open(t, disk, config); !bytes.Equal(saved.State, state) {
		t.Errorf("the checkpoint has %d bytes that differ from the %d saved ones", len(saved.State), len(state))
	}
}
