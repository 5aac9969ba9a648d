package raft

import (
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
)

// chunk is one request to a follower. If its entries end within a gap, it has the whole gap. The
// follower then receives some entries twice, which is harmless.
type chunk struct {
	header  appendHeader
	entries []*hraft.Log // those of the library that are not sent yet; the chunk may cover fewer
	records log.Slice
	// further is the last entry if the chunk reaches beyond entries, see extent. Otherwise it is nil.
	further *hraft.Log
}

// sendEntries sends the entries of req in chunks of at most requestBytes, one after another.
//
// The last chunk may have further entries. Their last one is then added to req, because the library
// takes the follower's progress from the end of req.Entries.
func (t *groupTransport) sendEntries(s *session, n NodeID, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse,
) error {
	c := &chunk{entries: req.Entries, header: appendHeader{
		group: t.group, term: req.Term, prevIndex: req.PrevLogEntry, prevTerm: req.PrevLogTerm, batches: t.plog != nil,
	}}
	for {
		err := t.sendChunk(s, n, c, req.LeaderCommitIndex, resp)
		c.records.Release()
		if err != nil || !resp.Success {
			return err
		}
		sent := int(c.header.count)
		if sent >= len(c.entries) {
			if c.further != nil {
				req.Entries = append(req.Entries, c.further)
			}
			return nil
		}
		c.header.prevIndex, c.header.prevTerm = c.entries[sent-1].Index, c.entries[sent-1].Term
		c.entries = c.entries[sent:]
	}
}

// sendChunk fills a chunk, waits until it may leave, and sends it.
func (t *groupTransport) sendChunk(s *session, n NodeID, c *chunk, commit uint64,
	resp *hraft.AppendEntriesResponse,
) error {
	if err := t.fill(c, n, commit); err != nil {
		return err
	}
	if c.records.Bytes == 0 { // the commit index alone, or entries of the metadata group
		return t.exchange(s, n, c, resp)
	}
	deferred := t.deferAppend(n, c)
	if deferred > 0 {
		if err := t.fill(c, n, commit); err != nil {
			return err
		}
	}
	throttled := t.throttleTo(t.ctx, n, c.records.Bytes)
	if timeout := t.windowTimeout(n, c.header.term, c.records.Bytes); timeout > 0 {
		release, waited := s.window.acquire(timeout)
		defer release()
		if waited && !throttled {
			if err := t.fill(c, n, commit); err != nil {
				return err
			}
		}
	}
	sent := time.Now()
	if err := t.exchange(s, n, c, resp); err != nil || !resp.Success {
		return err
	}
	answered := time.Now()
	if hadThem := resp.LastLog >= c.header.lastIndex(); !hadThem && t.plog.FlushesEveryAppend() {
		s.window.observe(sent, answered)
	}
	t.host.deferral.observe(n, c.records.Bytes, sent, answered)
	t.checkSpare(n, c.entries[0].Index, deferred)
	return nil
}

// exchange sends a chunk and waits for the answer.
func (t *groupTransport) exchange(s *session, n NodeID, c *chunk, resp *hraft.AppendEntriesResponse) error {
	c.header.reserve = t.host.useReserve(t.group)
	body := wire.Append(make([]byte, 0, appendHeaderLen), &c.header)
	if t.plog == nil {
		for _, l := range c.entries {
			body = wire.Append(body, (*metadataEntry)(l))
		}
	}
	answer, err := s.request(t.ctx, appendClass(t.group, c.records.Bytes), frameAppend, body, &c.records)
	if err != nil {
		if t.leadsIn(c.header.term) { // otherwise a later leader may have replaced the records
			c.suspectAfter(err)
		}
		return err
	}
	defer t.host.pool.Put(answer)
	*resp, err = decodeAppendResponse(n, answer)
	return err
}

// fill chooses the entries of a chunk for node n. After a wait it may be called again, to take the
// entries along that have arrived meanwhile.
func (t *groupTransport) fill(c *chunk, n NodeID, commit uint64) error {
	h := &c.header
	h.count = uint32(len(c.entries))
	if len(c.entries) > 0 && t.plog != nil {
		if err := t.readRecords(c, t.extent(c, n)); err != nil {
			return fmt.Errorf("read entries from %d on to replicate: %w", h.prevIndex+1, err)
		}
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
	last := min(r.LastIndex(), c.header.prevIndex+mostAppendEntries)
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
