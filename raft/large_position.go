package raft

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// A position that does not fit into one frame travels in parts (link.FramePart). The request that follows
// them (link.FrameLargeSnapshot) has its checksum in place of its bytes. A node sends one such position at
// a time, and collects one for each connection.

const (
	// maxPosition is the largest state that a checkpoint can hold.
	maxPosition = math.MaxUint32
	// partTimeout is how long collected parts are kept without a further one.
	partTimeout = time.Minute
)

// largePositions has a node's limits for large positions.
type largePositions struct {
	// from is the size above which a position is large, and partBytes that of its parts.
	from, partBytes int
	sending         chan struct{} // has a value while one is sent

	mu        sync.Mutex
	collected int64 // bytes, on all connections; guarded by mu
}

func newLargePositions() *largePositions {
	return &largePositions{from: link.MaxFrame / 2, partBytes: link.FirstRead / 2, sending: make(chan struct{}, 1)}
}

// reserve counts collected bytes, or releases them if n is negative. It returns false if all
// connections together would have more than maxPosition.
func (l *largePositions) reserve(n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.collected+n > maxPosition {
		return false
	}
	l.collected += n
	return true
}

// positionPart is the body of link.FramePart.
type positionPart struct {
	group GroupID
	at    uint64 // the bytes before it
	bytes []byte
}

// Fields implements wire.Message.
func (p *positionPart) Fields(f *wire.Fields) {
	groupFields(f, &p.group)
	wire.Fixed64(f, &p.at)
	f.Rest(&p.bytes)
}

func positionSum(position []byte) []byte {
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	_, _ = sum.Write(position) // a hash does not fail
	return sum.Sum(nil)
}

// sendSnapshot sends a request to install a position, and returns the answer.
func (t *groupTransport) sendSnapshot(p *peer, r snapshotRequest) ([]byte, error) {
	class, large := bulkClass(t.group), t.host.large
	if len(r.snapshot) <= large.from {
		return p.request(t.ctx, class, link.FrameSnapshot, wire.Append(nil, &r))
	}
	select {
	case large.sending <- struct{}{}:
		defer func() { <-large.sending }()
	case <-t.ctx.Done():
		return nil, ErrClosed
	}
	part := positionPart{group: t.group}
	for part.bytes = range slices.Chunk(r.snapshot, large.partBytes) {
		if _, err := p.request(t.ctx, class, link.FramePart, wire.Append(nil, &part)); err != nil {
			return nil, fmt.Errorf("send a state of %d bytes: %w", len(r.snapshot), err)
		}
		part.at += uint64(len(part.bytes))
	}
	r.snapshot = positionSum(r.snapshot)
	return p.request(t.ctx, class, link.FrameLargeSnapshot, wire.Append(nil, &r))
}

// partCollector collects the parts of a position that arrive on one connection.
type partCollector struct {
	limits *largePositions

	mu    sync.Mutex // guards the fields below
	group GroupID
	parts [][]byte
	bytes int64
	timer *time.Timer
}

var errParts = errors.New("the parts of a large state do not fit together")

// add adds a part. The first part of a position drops those of an earlier one.
func (c *partCollector) add(p *positionPart) error {
	if p.at == 0 {
		c.drop()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.at != uint64(c.bytes) || p.at > 0 && p.group != c.group || len(p.bytes) == 0 {
		return errParts
	}
	if !c.limits.reserve(int64(len(p.bytes))) {
		return fmt.Errorf("this node is receiving states of more than %d bytes", int64(maxPosition))
	}
	c.group, c.parts, c.bytes = p.group, append(c.parts, slices.Clone(p.bytes)), c.bytes+int64(len(p.bytes))
	if c.timer == nil {
		c.timer = time.AfterFunc(partTimeout, func() { c.drop() })
	}
	c.timer.Reset(partTimeout)
	return nil
}

// drop empties the collector, and returns what it had.
func (c *partCollector) drop() (GroupID, [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	parts := c.parts
	c.limits.reserve(-c.bytes)
	if c.parts, c.bytes = nil, 0; c.timer != nil {
		c.timer.Stop()
	}
	return c.group, parts
}

// complete puts the collected position into a request that has its checksum.
func (c *partCollector) complete(r *snapshotRequest) error {
	group, parts := c.drop()
	position := slices.Concat(parts...)
	if group != r.group || !slices.Equal(positionSum(position), r.snapshot) {
		return errParts
	}
	r.snapshot = position
	return nil
}

// part answers link.FramePart.
func (in *inbound) part(ctx context.Context, f link.Frame) {
	var p positionPart
	err := decodeBody(f.Body, &p)
	if err == nil {
		_, err = in.host.awaitGroup(ctx, p.group, openGrace)
	}
	if err == nil {
		err = in.parts.add(&p)
	}
	in.Respond(f, nil, err)
}
