package raft

import (
	"errors"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// leastGap is the shortest time between two appends of a pipeline, because timers are no finer. A
	// follower that is nearer than this gets one append at a time.
	leastGap = time.Millisecond
	// pipelineDepth is the most appends that a group has in flight to one follower.
	pipelineDepth = 32
	// aheadBytes bounds the appends that all groups together have sent ahead to one node. Each counts
	// as smallFrame at least. The limit is for each node, so that one that hangs costs the others nothing.
	aheadBytes = 64 << 20
)

// pipeline has the appends of a group that are in flight to a distant follower.
//
// The library sends one request and waits for its answer. While it waits, its goroutine sends later
// entries ahead. When the library asks for those, they are on their way, and it only waits for their
// answer. So each acknowledgement is the follower's own, and passes the checks of appendTo in order.
//
// An append leaves when the one before it would have been answered without the distance. So the follower
// gets as many appends as on loopback, and a slow disk or a busy processor makes them fewer and larger.
type pipeline struct {
	session *session
	node    NodeID
	term    uint64
	flights []*flight // oldest first; each begins where the one before it ends

	sent    time.Time     // when the last append with entries left
	service time.Duration // the latest round trip of such an append, without the distance
}

// flight is a chunk in a pipeline. Its goroutine ends with the answer, the session or the group.
type flight struct {
	*chunk
	sent time.Time
	done chan struct{} // closed when err and the chunk's answer are set
	err  error
}

func (f *flight) acknowledged() bool {
	select {
	case <-f.done:
		return f.err == nil && f.answer.Success
	default:
		return false
	}
}

// sendEntries returns a chunk with the follower's answer to a request. If the follower has acknowledged
// it, the chunk may end before or after the request's entries, and it may begin after their first.
func (t *groupTransport) sendEntries(s *session, n NodeID, req *hraft.AppendEntriesRequest) (*chunk, error) {
	f, p := t.takePipeline(s, n, req)
	if p == nil {
		return t.sendAlone(s, n, req)
	}
	if len(p.flights) == 0 {
		c := t.newChunk(req)
		if err := t.prepare(s, n, c, req.LeaderCommitIndex); err != nil {
			c.release()
			return nil, err
		}
		p.start(c, func() error { return t.send(s, n, c) })
	}
	oldest := p.flights[0]
	t.keepFull(p)
	switch <-oldest.done; {
	case oldest.acknowledged():
		c := p.takeAcknowledged()
		t.mu.Lock()
		defer t.mu.Unlock()
		f.pipeline = p
		return c, nil
	case oldest.header.ahead:
		if errors.Is(oldest.err, ErrUnreachable) {
			t.host.logger.Debug("an append in a pipeline was lost", "group", t.group, "peer", n)
		} else {
			t.host.logger.Debug("an append in a pipeline was refused", "group", t.group, "peer", n, "err", oldest.err)
		}
		// It may only have come too early. From a refusal the library would conclude that the logs differ.
		return t.sendAlone(s, n, req)
	default:
		return oldest.chunk, oldest.err
	}
}

// takePipeline returns the pipeline in which a request continues, or nil if the request must go alone. The
// caller has it to itself. A pipeline that is not put back into the follower's state is abandoned: its
// answers are ignored.
func (t *groupTransport) takePipeline(s *session, n NodeID, req *hraft.AppendEntriesRequest,
) (*followerState, *pipeline) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(n)
	p := f.pipeline
	f.pipeline = nil
	switch {
	case !s.ordersAppends || s.distance.get() < leastGap:
		return nil, nil
	case !f.ackedIn(req.Term):
		return nil, nil // the library may be searching for the place where the logs agree
	case p == nil || p.session != s || p.term != req.Term,
		len(p.flights) > 0 && p.flights[0].header.prevIndex != req.PrevLogEntry:
		p = &pipeline{session: s, node: n, term: req.Term}
	}
	return f, p
}

// start adds a chunk, and calls send on a new goroutine.
func (p *pipeline) start(c *chunk, send func() error) {
	f := &flight{chunk: c, sent: time.Now(), done: make(chan struct{})}
	if p.flights = append(p.flights, f); c.header.count > 0 {
		p.sent = f.sent
	}
	go func() {
		defer close(f.done)
		defer c.release()
		f.err = send()
	}()
}

// takeAcknowledged removes the acknowledged appends at the front, and returns the last of them. There
// must be one.
func (p *pipeline) takeAcknowledged() (last *chunk) {
	for len(p.flights) > 0 && p.flights[0].acknowledged() {
		f := p.flights[0]
		if last = f.chunk; f.header.count > 0 {
			p.service = f.answered.Sub(f.sent) - p.session.distance.get()
		}
		p.flights[0], p.flights = nil, p.flights[1:]
	}
	return last
}

// gap returns the time between two appends.
func (p *pipeline) gap() time.Duration {
	return max(p.service, p.session.distance.get()/pipelineDepth, leastGap)
}

// end returns the index and term of the last entry in flight.
func (p *pipeline) end() (index, term uint64) {
	newest := p.flights[len(p.flights)-1]
	if l := newest.last(); l != nil {
		return l.Index, l.Term
	}
	return newest.header.prevIndex, newest.header.prevTerm
}

// keepFull sends new entries ahead until the oldest append has ended, or no more may be sent.
func (t *groupTransport) keepFull(p *pipeline) {
	for len(p.flights) < pipelineDepth {
		var due <-chan time.Time
		news := t.stored.news()
		if end, _ := p.end(); t.stored.last.Load() > end {
			wait := p.gap() - time.Since(p.sent)
			if wait <= 0 {
				if !t.sendAhead(p) {
					return
				}
				continue
			}
			due, news = time.After(wait), nil
		}
		select {
		case <-news:
		case <-due:
		case <-p.flights[0].done:
			return
		}
	}
}

// sendAhead adds the next entries to a pipeline. If it cannot, they wait for an answer.
func (t *groupTransport) sendAhead(p *pipeline) bool {
	s, n := p.session, p.node
	if member, _ := t.isMember(n); !member || t.isThrottled(n) {
		return false
	}
	req := hraft.AppendEntriesRequest{Term: p.term}
	req.PrevLogEntry, req.PrevLogTerm = p.end()
	if req.Entries = t.entriesAfter(req.PrevLogEntry); len(req.Entries) == 0 {
		return false
	}
	c := t.newChunk(&req)
	c.header.ahead = true
	err := t.fill(c, n, t.started.Load().CommitIndex())
	cost := max(c.records.Bytes+dataBytes(req.Entries), smallFrame)
	// The term is checked last: a later leader may have replaced the entries, or raised the commit index.
	if err != nil || !t.leadsIn(p.term) || t.deferredIn(n, c) != nil || !s.ahead.TryAcquire(cost) {
		c.release()
		return false
	}
	p.start(c, func() error {
		defer s.ahead.Release(cost)
		t.enterWindow(s, n, c)
		return t.send(s, n, c)
	})
	return true
}

// entriesAfter chooses the entries of a chunk that is sent ahead. For a partition one is enough, because
// extent adds the rest. It stops before a change of members, which must pass holdBackRemoval. It also stops
// before an entry that it cannot read: the library will report that.
func (t *groupTransport) entriesAfter(index uint64) (entries []*hraft.Log) {
	most := uint64(1)
	if t.plog == nil {
		most = maxAppendEntries
	}
	for i, last := index+1, min(index+most, t.stored.last.Load()); i <= last; i++ {
		l := new(hraft.Log)
		if t.logs.GetLog(i, l) != nil || changesMembers(l) {
			break
		}
		entries = append(entries, l)
	}
	return entries
}

func dataBytes(entries []*hraft.Log) (n int64) {
	for _, l := range entries {
		n += int64(len(l.Data))
	}
	return n
}
