package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"balsa/raft"
)

// Machine is the raft.MetadataMachine of the metadata group. Its other methods are safe for concurrent
// use, and reading the image never waits for an update.
type Machine struct {
	images      *latest[*Image]
	leaderships *latest[raft.Leadership]
	observers   []Observer

	mu       sync.Mutex
	outcomes map[uint64]chan<- Outcome // by nonce: the entries that callers of Expect wait for
	recent   recentEntries
	err      error // see Err
}

var _ raft.MetadataMachine = (*Machine)(nil)

// Outcome is the outcome of a committed entry.
type Outcome struct {
	// Applied is false if the entry had no effect, because another one was applied after its Base.
	Applied bool
	Version uint64 // of the image after the entry
}

// NewMachine returns a machine with an empty image.
func NewMachine() *Machine {
	return &Machine{
		images:      newLatest(NewImage()),
		leaderships: newLatest(raft.Leadership{Leader: raft.NoNode}),
		outcomes:    map[uint64]chan<- Outcome{},
	}
}

// Image returns the current image.
func (m *Machine) Image() *Image {
	img, _ := m.images.get()
	return img
}

// Watch returns the current image and a channel that is closed when there is a newer one.
func (m *Machine) Watch() (*Image, <-chan struct{}) { return m.images.get() }

// WatchLeadership returns the leadership of the metadata group and a channel that is closed when it
// changes.
func (m *Machine) WatchLeadership() (raft.Leadership, <-chan struct{}) { return m.leaderships.get() }

// WaitVersion waits for an image with at least the given version. The error is ctx's.
func (m *Machine) WaitVersion(ctx context.Context, version uint64) (*Image, error) {
	for {
		img, changed := m.images.get()
		if img.Version >= version {
			return img, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for metadata version %d, have %d: %w", version, img.Version, ctx.Err())
		}
	}
}

// Expect returns a channel for the outcome of the entry with a nonce. Call it before proposing the
// entry, and Forget when the outcome is no longer needed.
func (m *Machine) Expect(nonce uint64) <-chan Outcome {
	c := make(chan Outcome, 1)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outcomes[nonce] = c
	return c
}

// Forget ends what Expect began.
func (m *Machine) Forget(nonce uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.outcomes, nonce)
}

// Apply implements raft.MetadataMachine. An entry that this release cannot read halts the machine, see
// Err: skipping it would let this broker's image differ from the others'.
func (m *Machine) Apply(entries []raft.Entry) {
	img := m.Image()
	type result struct {
		nonce   uint64
		outcome Outcome
	}
	results := make([]result, 0, len(entries))
	for _, raw := range entries {
		e, err := DecodeEntry(raw.Payload)
		if err != nil {
			m.halt(fmt.Errorf("cannot read entry %d of the metadata: %w", raw.Index, err))
		}
		if m.Err() != nil {
			break
		}
		applied := e.Base == img.Version
		if applied {
			img = img.Apply(uint64(raw.Index), e.Records)
			m.mu.Lock()
			m.recent.add(e.Nonce, img.Version)
			m.mu.Unlock()
			for _, o := range m.observers {
				o.Applied(img, e.Records)
			}
		}
		results = append(results, result{e.Nonce, Outcome{Applied: applied, Version: img.Version}})
	}
	// A caller that learns the outcome must find the entry applied. One that sees the image and then
	// calls Forget must find the outcome.
	m.mu.Lock()
	defer m.mu.Unlock()
	if img != m.Image() {
		m.images.publish(img)
	}
	for _, r := range results {
		if c := m.outcomes[r.nonce]; c != nil {
			c <- r.outcome
			delete(m.outcomes, r.nonce)
		}
	}
}

func (m *Machine) halt(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = cmp.Or(m.err, err)
}

// Err returns an error once the machine has met an entry or a snapshot that it cannot read. It applies no
// entry from then on.
func (m *Machine) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

// Verify returns ErrCorrupt if an entry or a snapshot is damaged. One of a later release is not.
func (m *Machine) Verify(b []byte) error {
	if _, err := unseal(b); errors.Is(err, ErrCorrupt) {
		return err
	}
	return nil
}

// ClusterOf returns the id that a snapshot or the payload of an entry gives the cluster, or "".
func (m *Machine) ClusterOf(b []byte, isSnapshot bool) string {
	if isSnapshot {
		if img, err := RestoreImage(b); err == nil {
			return img.ClusterID
		}
		return ""
	}
	e, _ := DecodeEntry(b) // Apply reports an entry that cannot be read
	for _, r := range e.Records {
		if set, ok := r.(ClusterIDSet); ok {
			return set.ID
		}
	}
	return ""
}

// Snapshot implements raft.MetadataMachine.
func (m *Machine) Snapshot() []byte { return m.Image().Snapshot() }

// Restore implements raft.MetadataMachine.
func (m *Machine) Restore(state []byte) error {
	img := NewImage()
	if state != nil {
		var err error
		if img, err = RestoreImage(state); err != nil {
			m.halt(err)
			return err
		}
	}
	for _, o := range m.observers {
		o.Restored(img)
	}
	m.mu.Lock()
	m.recent = recentEntries{after: img.Version}
	m.mu.Unlock()
	m.images.publish(img)
	return nil
}

// LeadershipChanged implements raft.MetadataMachine.
func (m *Machine) LeadershipChanged(l raft.Leadership) { m.leaderships.publish(l) }
