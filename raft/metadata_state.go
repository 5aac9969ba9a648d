package raft

import (
	"errors"
	"fmt"
	"io"
	"sync"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft/internal/metastore"
)

// metadataState is the hraft.FSM of a MetadataMachine.
type metadataState struct {
	mu      sync.Mutex // the library may call Snapshot during Apply
	machine MetadataMachine
	// applying is called before each entry is applied. It may be nil.
	applying func()
	halted   chan struct{} // see Metadata.Halted
}

func newMetadataState(machine MetadataMachine, applying func()) *metadataState {
	return &metadataState{machine: machine, applying: applying, halted: make(chan struct{})}
}

// err returns the reason why the state machine has halted, or nil.
func (f *metadataState) err() error {
	if err := f.machine.Err(); err != nil {
		return fmt.Errorf("%w; %w", err, metastore.ErrLaterRelease)
	}
	return nil
}

// noteHalt closes halted if that is due. The caller holds f.mu.
func (f *metadataState) noteHalt() {
	select {
	case <-f.halted:
	default:
		if f.err() != nil {
			close(f.halted)
		}
	}
}

func (f *metadataState) Apply(l *hraft.Log) any {
	if f.applying != nil {
		f.applying()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.machine.Apply([]Entry{{
		Index: log.Index(l.Index), Epoch: log.Epoch(l.Term), Kind: batch.KindData, Payload: l.Data,
	}})
	f.noteHalt()
	return nil
}

func (f *metadataState) Snapshot() (hraft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.err(); err != nil {
		return nil, err // the snapshot would replace entries that were not applied
	}
	return metastore.Snapshot(f.machine.Snapshot()), nil
}

func (f *metadataState) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return fmt.Errorf("read metadata snapshot: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.noteHalt()
	return f.machine.Restore(b)
}
