package raft

import (
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft/internal/link"
)

// chunk is one request to a follower, and later its answer. If its entries end within a gap, it has the
// whole gap. The follower then receives some entries twice, which is harmless.
type chunk struct {
	header  appendHeader
	entries []*hraft.Log // chosen for it; it may cover fewer
	records log.Slice
	// further is the last entry if the chunk reaches beyond entries, see extent. Otherwise it is nil.
	further *hraft.Log

	deferred time.Duration // see deferAppend
	leave    func()        // frees its slot in the congestion window; nil if it has none

	size           int64 // of its entries, in bytes; it remains when the records are released
	answer         hraft.AppendEntriesResponse
	sent, answered time.Time
}

// newChunk returns a chunk for the first entries of a request. It is not filled yet.
func (t *groupTransport) newChunk(req *hraft.AppendEntriesRequest) *chunk {
	return &chunk{entries: req.Entries, header: appendHeader{
		group: t.group, term: req.Term, prevIndex: req.PrevLogEntry, prevTerm: req.PrevLogTerm, batches: t.plog != nil,
	}}
}

// last returns the last entry that the chunk covers, or nil if it has none.
func (c *chunk) last() *hraft.Log {
	if c.further != nil || c.header.count == 0 {
		return c.further
	}
	return c.entries[min(int(c.header.count), len(c.entries))-1]
}

// report rewrites the library's request to match the answered chunk. The library takes the
// follower's progress from the last of req.Entries, and asks again for any entries after it. The commit
// index is the chunk's too, because remember and noticeCommit need it.
func (c *chunk) report(req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) {
	*resp, req.LeaderCommitIndex = c.answer, c.header.commitIndex
	if last := c.last(); last != nil {
		req.Entries = append(req.Entries[:0], last)
	}
}

// sendAlone sends one chunk for a request, and returns it with its answer.
func (t *groupTransport) sendAlone(s *session, n NodeID, req *hraft.AppendEntriesRequest) (*chunk, error) {
	c := t.newChunk(req)
	defer c.release()
	if err := t.prepare(s, n, c, req.LeaderCommitIndex); err != nil {
		return nil, err
	}
	return c, t.send(s, n, c)
}

// release frees a chunk's records and its slot in the congestion window.
func (c *chunk) release() {
	c.records.Release()
	if c.leave != nil {
		c.leave()
	}
}

// prepare fills a chunk, and waits until it may leave.
func (t *groupTransport) prepare(s *session, n NodeID, c *chunk, commit uint64) error {
	// The commit index alone, and the entries of the metadata group, never wait.
	if err := t.fill(c, n, commit); err != nil || c.records.Bytes == 0 {
		return err
	}
	if c.deferred = t.deferAppend(n, c); c.deferred > 0 {
		if err := t.fill(c, n, commit); err != nil {
			return err
		}
	}
	throttled := t.throttleTo(t.ctx, n, c.records.Bytes)
	if waited := t.enterWindow(s, n, c); waited && !throttled {
		return t.fill(c, n, commit)
	}
	return nil
}

// send sends a chunk, waits for the answer, and notes how long that took.
func (t *groupTransport) send(s *session, n NodeID, c *chunk) error {
	c.sent = time.Now()
	err := t.exchange(s, n, c)
	if c.answered = time.Now(); err != nil || !c.answer.Success || c.records.Bytes == 0 {
		return err
	}
	if hadThem := c.answer.LastLog >= c.header.lastIndex(); !hadThem && t.plog.FlushesEveryAppend() {
		s.window.Shortest.Observe(c.sent, c.answered)
	}
	t.host.deferral.observe(n, c.records.Bytes, c.sent, c.answered)
	t.checkSpare(n, c.header.prevIndex+1, c.deferred)
	return nil
}

// exchange sends a chunk and waits for the answer.
func (t *groupTransport) exchange(s *session, n NodeID, c *chunk) error {
	c.header.reserve = t.host.useReserve(t.group)
	body := wire.Append(make([]byte, 0, appendHeaderLen), &c.header)
	if t.plog == nil {
		for _, l := range c.entries {
			body = wire.Append(body, (*metadataEntry)(l))
		}
	}
	answer, err := s.request(t.ctx, appendClass(t.group, c.records.Bytes), link.FrameAppend, body, &c.records)
	if err != nil {
		if t.leadsIn(c.header.term) { // otherwise a later leader may have replaced the records
			c.suspectAfter(err)
		}
		return err
	}
	defer t.host.pool.Put(answer)
	c.answer, err = decodeAppendResponse(n, answer)
	return err
}

// fill chooses the entries of a chunk for node n. After a wait it may be called again, to take the
// entries along that have arrived meanwhile.
func (t *groupTransport) fill(c *chunk, n NodeID, commit uint64) error {
	h := &c.header
	h.count, c.size = uint32(len(c.entries)), dataBytes(c.entries)
	if len(c.entries) > 0 && t.plog != nil {
		if err := t.readRecords(c, t.extent(c, n)); err != nil {
			return fmt.Errorf("read entries from %d on to replicate: %w", h.prevIndex+1, err)
		}
		c.size = c.records.Bytes
	}
	// The follower commits up to the smaller of this index and its own last one (raft.go,
	// appendEntries). But its log may conflict with this one after the entries of this request. So
	// the index never exceeds the last of them.
	h.commitIndex = min(commit, h.lastIndex())
	return nil
}

// extent returns the last entry that a chunk for node n may have. It can lie beyond the entries
// that the library chose: these are too few for a follower that lacks millions, because each request
// waits for an fsync.
func (t *groupTransport) extent(c *chunk, n NodeID) uint64 {
	r, chosen := t.started.Load(), c.entries[len(c.entries)-1].Index
	if r == nil {
		return chosen
	}
	last := min(t.stored.last.Load(), c.header.prevIndex+mostAppendEntries)
	// A change of members that is not committed must pass holdBackRemoval.
	if last <= chosen || t.store.lastChange.Load() > max(chosen, r.CommitIndex()) {
		return chosen
	}
	if !t.acknowledged(n, c.header.term) {
		return chosen // the library may be searching for the place where the logs agree
	}
	if member, _ := t.isMember(n); !member || !t.leadsIn(c.header.term) {
		return chosen
	}
	return last
}

// readRecords gives a chunk as many entries up to last as fit.
func (t *groupTransport) readRecords(c *chunk, last uint64) error {
	h := &c.header
	c.records.Release()
	records, through, err := t.plog.ReadEntries(log.Index(h.prevIndex+1), log.Index(last), requestBytes)
	c.records, c.further = records, nil
	if err != nil {
		return err
	}
	h.count = uint32(uint64(through) - h.prevIndex)
	end := min(uint64(through), last)
	if k := int(end - h.prevIndex); k <= len(c.entries) {
		h.lastTerm = c.entries[k-1].Term
		return nil
	}
	info, err := t.plog.Info(log.Index(end))
	if err != nil {
		return err
	}
	if !t.leadsIn(h.term) {
		return ErrNotLeader // a later leader may have replaced the entry, see appendHeader.lastTerm
	}
	h.lastTerm = uint64(info.Header.Epoch)
	c.further = &hraft.Log{Index: end, Term: h.lastTerm}
	return nil
}
