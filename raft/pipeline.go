package raft

import (
	"errors"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/link"
)

const (
	// leastGap is the shortest time between two appends of a pipeline, because timers are no finer. A
	// follower that is nearer than this gets one append at a time.
	leastGap = time.Millisecond
	// pipelineDepth is the most appends that leave in one round trip.
	pipelineDepth = 32
)

// errSendAlone means that no pipeline has an answer to a request.
var errSendAlone = errors.New("the append must be sent alone")

// pipeline has the appends of a group that are in flight to a distant follower.
//
// The library sends one request and waits for its answer. While it waits, its goroutine sends later
// entries ahead. When the library asks for those, they are on their way, and it only waits for their
// answer. So each acknowledgement is the follower's own, and passes the checks of appendTo in order.
//
// An append leaves when the one before it would have been answered without the distance. So the follower
// gets as many appends as on loopback, and a slow disk or a busy processor makes them fewer and larger.
// That time is an estimate from the last answer. If it is too short, the follower merges the appends (see
// arrivals), and no more leave while an answer is overdue.
type pipeline struct {
	session *session
	node    NodeID
	term    uint64
	flights []*flight // oldest first; each begins where the one before it ends

	next time.Time // when the next append may leave

	// The latest acknowledged append with entries had size bytes. Without the distance, it took service.
	size    int64
	service time.Duration
}

// flight is a chunk in a pipeline. Its goroutine ends with the answer, the session or the group.
type flight struct {
	*chunk
	started, overdue time.Time
	done             chan struct{} // closed when err and the chunk's answer are set
	err              error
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
func (t *groupTransport) sendEntries(s *session, n NodeID, req *hraft.AppendEntriesRequest) (c *chunk, err error) {
	if s.distance.Get() < leastGap {
		return t.sendAlone(s, n, req)
	}
	// The pipeline returns to the state that it came from, because forget may replace that meanwhile.
	// One that does not return is abandoned, and its answers are ignored.
	t.mu.Lock()
	f := t.follower(n)
	p := f.pipeline
	f.pipeline = nil
	t.mu.Unlock()
	err = errSendAlone
	if p.continuesWith(s, req) {
		c, err = t.sendPipelined(p, req)
	}
	if errors.Is(err, errSendAlone) {
		p = &pipeline{session: s, node: n, term: req.Term}
		if c, err = t.sendAlone(s, n, req); err == nil {
			p.measure(c, c.sent)
		}
	}
	// Only an acknowledgement shows that the logs agree, and that the follower can store entries.
	if err == nil && c.answer.Success {
		t.mu.Lock()
		defer t.mu.Unlock()
		f.pipeline = p
	}
	return c, err
}

// continuesWith reports whether a request begins with the oldest append in flight, if there is one. The
// pipeline may be nil.
func (p *pipeline) continuesWith(s *session, req *hraft.AppendEntriesRequest) bool {
	return p != nil && p.session == s && p.term == req.Term &&
		(len(p.flights) == 0 || p.flights[0].header.prevIndex == req.PrevLogEntry)
}

// sendPipelined waits for the answer to a request, and sends later entries meanwhile.
func (t *groupTransport) sendPipelined(p *pipeline, req *hraft.AppendEntriesRequest) (*chunk, error) {
	s, n := p.session, p.node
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
	<-oldest.done
	switch {
	case oldest.acknowledged():
		return p.takeAcknowledged(), nil
	case !oldest.header.ahead:
		return oldest.chunk, oldest.err
	case errors.Is(oldest.err, ErrUnreachable):
		t.host.logger.Debug("an append in a pipeline was lost", "group", t.group, "peer", n)
	default:
		// It may only have come too early. From a refusal the library would conclude that the logs differ.
		t.host.logger.Debug("an append in a pipeline was refused", "group", t.group, "peer", n, "err", oldest.err)
	}
	return nil, errSendAlone
}

// start adds a chunk, and calls send on a new goroutine.
func (p *pipeline) start(c *chunk, send func() error) {
	now, distance, service := time.Now(), p.session.distance.Get(), p.expect(c)
	f := &flight{chunk: c, started: now, overdue: now.Add(distance + 2*service), done: make(chan struct{})}
	gap := service
	if min(c.size, p.size) > requestBytes/2 && service < distance {
		// Waiting would merge nothing more. So the next append travels while the follower stores this one,
		// and a follower that has fallen behind catches up. On a narrow link it would only queue.
		gap /= 2
	}
	if p.flights = append(p.flights, f); c.header.count > 0 {
		p.next = now.Add(max(gap, distance/pipelineDepth))
	}
	go func() {
		defer close(f.done)
		defer c.release()
		f.err = send()
	}()
}

// expect estimates how long a chunk takes without the distance. A chunk that is larger than the last
// acknowledged one counts in proportion, because the link may be narrow.
func (p *pipeline) expect(c *chunk) time.Duration {
	known := max(p.size, bulkAppend)
	return max(p.service, leastGap) * time.Duration(max(c.size, known)) / time.Duration(known)
}

// measure notes the time of a chunk that was answered.
func (p *pipeline) measure(c *chunk, started time.Time) {
	if c.header.count > 0 {
		p.size, p.service = c.size, c.answered.Sub(started)-p.session.distance.Get()
	}
}

// takeAcknowledged removes the acknowledged appends at the front, and returns the last of them. There
// must be one.
func (p *pipeline) takeAcknowledged() (last *chunk) {
	for len(p.flights) > 0 && p.flights[0].acknowledged() {
		last = p.flights[0].chunk
		p.measure(last, p.flights[0].started)
		p.flights[0], p.flights = nil, p.flights[1:]
	}
	return last
}

// end returns the index and term of the last entry in flight.
func (p *pipeline) end() (index, term uint64) {
	newest := p.flights[len(p.flights)-1]
	if l := newest.last(); l != nil {
		return l.Index, l.Term
	}
	return newest.header.prevIndex, newest.header.prevTerm
}

// keepFull sends new entries ahead until the oldest append has ended or is overdue, or no more may be sent.
func (t *groupTransport) keepFull(p *pipeline) {
	for time.Now().Before(p.flights[0].overdue) {
		var due <-chan time.Time
		news := t.stored.news()
		if end, _ := p.end(); t.stored.last.Load() > end {
			wait := time.Until(p.next)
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
	cost := max(c.size, link.SmallFrame)
	// The term is checked last: a later leader may have replaced the entries, or raised the commit index.
	if err != nil || !t.leadsIn(p.term) || t.deferredIn(n, c) != nil || !s.ahead.TryAcquire(cost) {
		c.release()
		return false
	}
	p.start(c, func() error {
		defer s.ahead.Release(cost)
		if waited := t.enterWindow(s, n, c); waited && !t.leadsIn(p.term) {
			return ErrNotLeader // the records may be gone, and a failed read would close the connection
		}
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
