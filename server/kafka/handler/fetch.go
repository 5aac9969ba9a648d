package handler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/protocol"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// fetching is the state of one Fetch request.
type fetching struct {
	broker   *Broker
	req      *kmsg.FetchRequest
	work     *stopwatch
	rights   *access.Rights  // to read them
	session  *fetchSession   // the partitions to read
	waiting  context.Context // ends when the client has disconnected
	election electionWait
	max      int
	min      int64
	// direct says that a front end asks. Its client sees no checksum, and sendfile is of no use to it.
	direct bool

	// Results of the last evaluation:
	results []fetched
	bytes   int64
	exists  bool // at least one of the partitions exists
	ready   bool // there is an error, a diverging epoch or a preferred replica, which the client needs now
	starved bool // a partition has records for which there was no room
	full    bool // the response has records, and a limit has kept others out: waiting would not add them
	loading bool // a partition's records are on their way from the archive
}

// fetched is the result for one partition. Partitions that are still quiet have none.
type fetched struct {
	partition *sessionPartition
	topicID   metadata.TopicID
	exists    bool    // the partition exists, here or on another broker
	replica   Replica // nil: not on this broker
	response  protocol.FetchPartition
	slice     log.Slice
}

// fetch answers Fetch as soon as min.bytes are available or a limit is full, or with less after
// max.wait.
func (b *Broker) fetch(_ context.Context, r *Request) Reply {
	req, _ := r.Body.(*kmsg.FetchRequest)
	if req.ReplicaID >= 0 || req.ReplicaState.ID >= 0 {
		// Replicas of this cluster do not use Fetch, so no genuine client sends a replica id
		// (CVE-2018-1288).
		return fetchError(r, kerr.InvalidRequest)
	}
	session, err := b.fetchSessionCache.open(bounds.Caller(r.Caller.Principal), req)
	if err != nil {
		return fetchError(r, err)
	}
	defer b.fetchSessionCache.done(session)
	throttle, most := b.fetchQuota(r)
	if throttle > 0 {
		return b.throttledFetch(r, session, throttle)
	}
	f := &fetching{
		broker: b, req: req, work: &r.work, rights: r.Rights, session: session, waiting: r.Waiting, election: electionWait{work: &r.work},
		direct: r.session.direct,
		max:    min(max(int(req.MaxBytes), 0), most),
	}
	f.min = int64(min(max(int(req.MinBytes), 0), f.max))
	f.run(r)
	defer f.rest()
	if err := r.login.ended(); err != nil {
		f.release()
		return Reply{Close: err}
	}
	f.trace(r)
	return f.reply(r)
}

// archiveWaitMillis is the least wait for records from the archive, as Kafka's
// remote.fetch.max.wait.ms. A client that does not wait takes an empty answer for the end of the
// log.
const archiveWaitMillis = 500

// run evaluates the request until it can be answered.
func (f *fetching) run(r *Request) {
	f.evaluate()
	wait := f.req.MaxWaitMillis
	if f.loading && f.bytes == 0 {
		wait, f.min = max(wait, archiveWaitMillis), max(f.min, 1)
	}
	if f.enough() || wait <= 0 {
		return
	}
	timer := time.NewTimer(r.login.maxWait(wait))
	defer timer.Stop()
	for again := true; again && !f.enough(); {
		again = f.wait(timer.C)
		if r.renewRights(f.broker) {
			f.rights = r.Rights
		}
		f.evaluate()
	}
}

// enough says whether the last results can be sent. It is no use to wait for partitions that do not
// exist.
func (f *fetching) enough() bool {
	return f.ready || f.full || f.bytes >= f.min || !f.exists
}

// wait waits until enough bytes were committed to evaluate the request again. It returns false
// after max.wait, or if the client has disconnected.
func (f *fetching) wait(timeout <-chan time.Time) bool {
	w := f.waiter(f.min - f.bytes)
	for i := range f.results {
		if r := &f.results[i]; r.replica != nil {
			r.replica.Watch(w, f.readable(r))
		}
	}
	for _, p := range f.session.order {
		if p.changes != nil && !p.quiet() { // it changed before w was ready
			w.Wake()
			break
		}
	}
	f.release() // do not keep files open while waiting
	f.work.pause()
	defer f.work.resume()
	select {
	case <-w.C():
		return true
	case <-timeout:
		return false
	case <-f.waiting.Done():
		return false
	}
}

// waiter returns the session's Waiter for a wait for so many bytes.
func (f *fetching) waiter(bytes int64) Waiter {
	s, partitions := f.session, f.broker.Partitions
	if s.waiter == nil {
		s.waiter = partitions.NewWaiter(bytes, f.committed())
	}
	partitions.ResetWaiter(s.waiter, bytes, f.committed())
	return s.waiter
}

// rest ends the fetch. The session's waiter goes on watching the partitions that are quiet, so the
// next fetch reads only the others.
func (f *fetching) rest() {
	cached := f.session.id != noSession
	if !cached && f.session.waiter == nil {
		return
	}
	w := f.waiter(0)
	for i := range f.results {
		switch r := &f.results[i]; {
		case r.replica == nil:
		case cached && r.partition.changes != nil:
			r.replica.Watch(w, f.readable(r))
		default:
			r.replica.Unwatch(w)
		}
	}
}

// evaluate reads the records that are available now.
func (f *fetching) evaluate() {
	f.release()
	img, s := f.broker.Metadata.Image(), f.session
	view := fetchView{image: img.Version, rights: f.rights.Key(), rack: f.req.Rack, committed: f.committed()}
	all := s.full || s.view != view
	s.view = view
	if f.results = f.results[:0]; all {
		f.results = slices.Grow(f.results, len(s.order))
	}
	f.bytes, f.exists, f.ready, f.starved, f.full, f.loading = 0, false, false, false, false, false
	for _, p := range s.order {
		if !all && p.quiet() {
			f.exists = true
			continue
		}
		f.results = append(f.results, f.read(img, p))
		last := &f.results[len(f.results)-1]
		f.bytes += last.slice.Bytes
		// A partition that does not exist must not end the wait: otherwise a consumer of several
		// topics, one of them deleted, would fetch in a busy loop.
		f.exists = f.exists || last.exists
		f.ready = f.ready || last.exists && last.response.ErrorCode != 0 || last.response.DivergingEpoch >= 0 ||
			last.response.PreferredReadReplica >= 0
	}
}

// read reads one partition, within the rest of the request's limit. The first batch of a response
// may exceed the limit, so that the consumer always makes progress (KIP-74).
func (f *fetching) read(img *metadata.Image, p *sessionPartition) fetched {
	r := fetched{partition: p, response: protocol.NewFetchPartition(p.partition)}
	p.changes, p.moved = nil, false
	got, err := f.fetchFrom(img, p, &r)
	if err != nil {
		p.changes, r.response.ErrorCode = nil, errorCode(err)
		f.guideToLeader(img, &r, got)
		return r
	}
	r.slice, f.loading = got.Slice, f.loading || got.Loading
	r.response.RecordBytes = int32(got.Slice.Bytes)
	r.response.HighWatermark = int64(got.HighWatermark)
	r.response.LastStableOffset = int64(got.LastStableOffset)
	r.response.LogStartOffset = int64(got.LogStartOffset)
	if f.committed() {
		r.response.Aborted = aborted(got.Aborted)
	}
	if got.DivergingEpoch >= 0 {
		r.response.DivergingEpoch, r.response.DivergingEnd = int32(got.DivergingEpoch), int64(got.DivergingEnd)
		p.changes = nil
	}
	if log.Offset(p.offset) < f.readable(&r) && !got.Loading {
		f.starved = f.starved || got.Slice.Bytes == 0
		// Only whole batches are sent, so a limit is hardly ever reached to the byte.
		next := got.Slice.NextOffset
		f.full = f.full || next > log.Offset(p.offset) && next < f.readable(&r) || got.Slice.Bytes == 0 && f.bytes > 0
		p.changes = nil
	}
	return r
}

// readable returns the end of the records that the client may read.
func (f *fetching) readable(r *fetched) log.Offset {
	if f.committed() {
		return log.Offset(r.response.LastStableOffset)
	}
	return log.Offset(r.response.HighWatermark)
}

// aborted never returns nil: null is for read_uncommitted.
func aborted(txns []log.AbortedTxn) []protocol.AbortedTransaction {
	list := make([]protocol.AbortedTransaction, len(txns))
	for i, t := range txns {
		list[i] = protocol.AbortedTransaction{ProducerID: t.ProducerID, FirstOffset: int64(t.First)}
	}
	return list
}

// readCommitted is the isolation level that hides records of open and aborted transactions.
const readCommitted = 1

func (f *fetching) committed() bool { return f.req.IsolationLevel == readCommitted }

// fetchFrom finds the partition's replica and reads from it. It notes in r what it learns about the
// partition before an error.
func (f *fetching) fetchFrom(img *metadata.Image, p *sessionPartition, r *fetched) (partition.Fetched, error) {
	t, err := p.find(img, f.req.Version, f.rights)
	if err != nil {
		return partition.Fetched{}, err
	}
	r.topicID, r.exists = t.ID, p.partition >= 0 && int(p.partition) < len(t.Partitions)
	if r.replica, err = f.election.awaitReplica(f.waiting, f.broker, t, p.partition); err != nil {
		r.replica = nil
		return partition.Fetched{}, err
	}
	// Where the client should read from another replica also depends on the replicas elsewhere.
	if changes := r.replica.Changes(); changes != nil && !(f.rackAware() && f.req.Rack != "") {
		p.changes, p.seen, p.topicID = changes, changes.Load(), t.ID
	}
	left := max(int64(f.max)-f.bytes, 0)
	args := partition.FetchArgs{
		Offset:             log.Offset(p.offset),
		MaxBytes:           int(min(left, int64(max(p.maxBytes, 0)))),
		MinOne:             f.bytes == 0,
		CurrentLeaderEpoch: log.Epoch(p.currentLeaderEpoch),
		LastFetchedEpoch:   log.Epoch(p.lastFetchedEpoch),
		ReadCommitted:      f.committed(),
		Waits:              f.req.MaxWaitMillis > 0,
		Follower:           f.rackAware(),
		Verified:           f.direct,
	}
	preferred := f.preferredReplica(img, t, p.partition, r.replica, args.Offset)
	if preferred >= 0 {
		args.MaxBytes, args.MinOne = 0, false // the client will read from the preferred replica
	}
	got, err := r.replica.Fetch(args)
	if err == nil && got.DivergingEpoch < 0 {
		r.response.PreferredReadReplica = preferred
	}
	return got, err
}

// reply encodes the response and hands over the record slices.
func (f *fetching) reply(r *Request) Reply {
	resp := protocol.FetchResponse{Version: f.req.Version, SessionID: f.session.id}
	who := leaders{broker: f.broker, origin: r.origin()}
	var records []log.Slice
	var failed []int16
	for i := range f.results {
		res := &f.results[i]
		if news := res.partition.note(&res.response); !news && !f.session.full {
			res.slice.Release()
			res.slice = log.Slice{}
			continue
		}
		if isNotLeader(res.response.ErrorCode) && f.req.Version >= 12 {
			if id, epoch, ok := who.find(res.topicID, res.response.Partition); ok {
				res.response.CurrentLeader, res.response.CurrentLeaderEpoch = int32(id), epoch
			}
		}
		if res.response.ErrorCode != 0 {
			failed = append(failed, res.response.ErrorCode)
		}
		resp.Topics = appendFetched(resp.Topics, &res.partition.fetchPartition, res.response)
		if res.slice.Bytes > 0 {
			records = append(records, res.slice)
		} else {
			res.slice.Release()
		}
		res.slice = log.Slice{}
	}
	f.rotate()
	resp.NodeEndpoints = who.seen
	throttle := f.broker.chargeFetch(r, f.bytes)
	resp.ThrottleMillis = millis(throttle)
	frame, cuts, ok := protocol.AppendFetchResponse(nil, r.Header.CorrelationID, &resp)
	reply := Reply{Frame: frame, Cuts: cuts, Records: records, Throttle: throttle, errors: failed}
	if !ok {
		// Unreachable as long as message.max.bytes is far below 2 GiB.
		reply.Release()
		return Reply{Close: fmt.Errorf("fetch response of more than 2 GiB")}
	}
	return reply
}

// rotate moves the partitions with records to the end of the session's order if there was no
// room for others. So none starves when responses are limited in size.
func (f *fetching) rotate() {
	if !f.starved {
		return
	}
	served := make(map[*sessionPartition]bool)
	for i := range f.results {
		if r := &f.results[i]; r.response.RecordBytes > 0 {
			served[r.partition] = true
		}
	}
	f.session.order = rotated(f.session.order, served)
}

// appendFetched adds a partition to the response. Partitions stay in the order in which they were
// read, so a topic appears several times if others were read in between.
func appendFetched(topics []protocol.FetchTopic, p *fetchPartition, a protocol.FetchPartition) []protocol.FetchTopic {
	if n := len(topics); n == 0 || topics[n-1].Topic != p.name || topics[n-1].TopicID != p.id {
		topics = append(topics, protocol.FetchTopic{Topic: p.name, TopicID: p.id})
	}
	last := &topics[len(topics)-1]
	last.Partitions = append(last.Partitions, a)
	return topics
}

// release releases the records of the last evaluation.
func (f *fetching) release() {
	for i := range f.results {
		f.results[i].slice.Release()
		f.results[i].slice = log.Slice{}
	}
}

// fetchError answers a Fetch that failed as a whole. Versions before 7 have no error code for the
// whole answer, so each partition gets it.
func fetchError(r *Request, err error) Reply {
	req, _ := r.Body.(*kmsg.FetchRequest)
	resp := protocol.FetchResponse{Version: req.Version, ErrorCode: errorCode(err)}
	if req.Version < 7 {
		for _, t := range req.Topics {
			ft := protocol.FetchTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				fp := protocol.NewFetchPartition(p.Partition)
				fp.ErrorCode = errorCode(err)
				ft.Partitions = append(ft.Partitions, fp)
			}
			resp.Topics = append(resp.Topics, ft)
		}
	}
	frame, _, _ := protocol.AppendFetchResponse(nil, r.Header.CorrelationID, &resp)
	return Reply{Frame: frame, errors: []int16{errorCode(err)}}
}
