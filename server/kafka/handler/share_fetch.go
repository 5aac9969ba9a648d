package handler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// Acquire modes of ShareFetch (KIP-1206).
const (
	acquireBatches = 0 // whole batches, so there may be more than MaxRecords records
	acquireRecords = 1 // at most MaxRecords records
)

// shareFetching is the state of one ShareFetch request.
type shareFetching struct {
	broker        *Broker
	request       *Request
	req           *kmsg.ShareFetchRequest
	work          *stopwatch
	election      electionWait
	group, member string
	lock          time.Duration   // how long acquired records are locked; 0: the group's setting
	keyRecords    int             // of one key in an ordered group
	context       *shareContext   // the session and its partitions
	acks          acknowledging   // in the request
	memory        *delivery.Claim // for the records
	maxBytes      int
	minBytes      int
	overLimit     bool                              // the request has tagged.WantOverLimit
	epochs        map[metadata.TopicPartition]int64 // tagged.StateEpoch in the request

	// Results of the last attempt:
	results  []shareFetched
	records  int  // number of acquired records
	bytes    int  // in their batches
	alone    bool // no other records may be in the response
	newError bool // there is an error that the client does not know yet
}

// shareFetched is the result for one partition. Its index is the same as in
// shareContext.partitions.
type shareFetched struct {
	metadata.TopicPartition // with the topic id that clients use

	topicID   metadata.TopicID // the topic's id in the cluster
	replica   Replica          // nil: not on this broker
	acquiring ShareAcquiring   // nil: no records were acquired
	response  protocol.ShareFetchPartition
	records   []byte
}

// shareFetch answers ShareFetch. It applies the acknowledgements, then acquires records, and waits
// for them for up to max.wait.
func (b *Broker) shareFetch(ctx context.Context, r *Request) Reply {
	f, err := b.beginShareFetch(r)
	if err != nil {
		return b.shareFetchError(r, err)
	}
	throttle, most := b.fetchQuota(r)
	f.memory = b.ShareMemory.Claim()
	f.maxBytes = b.ShareMemory.Most(min(int(f.req.MaxBytes), most))
	f.minBytes = min(int(f.req.MinBytes), f.maxBytes)
	fetches := f.req.ShareSessionEpoch != finalEpoch && !f.req.IsRenewAck && throttle == 0
	f.acks.keep = fetches && f.wantsRecords()
	f.acks.start(r.Waiting, b.Metadata.Image())
	if fetches {
		f.run(r.Waiting)
		if r.Waiting.Err() != nil || f.context.over() {
			for i := range f.results {
				f.noteUnsent(&f.results[i])
			}
			f.returnAcquired()
		}
	}
	f.wait(ctx)
	f.trace(r)
	f.noteWorker()
	if f.req.ShareSessionEpoch == finalEpoch {
		b.releaseShares(f.context.end())
	}
	return f.reply(r, throttle)
}

// beginShareFetch checks a ShareFetch request and applies it to its session.
func (b *Broker) beginShareFetch(r *Request) (*shareFetching, error) {
	req, _ := r.Body.(*kmsg.ShareFetchRequest)
	if err := b.shareRefusal(req.GroupID, req.MemberID); err != nil {
		return nil, err
	}
	if err := refuseShareFetch(req); err != nil {
		return nil, err
	}
	f := &shareFetching{
		broker: b, request: r, req: req, work: &r.work, election: electionWait{work: &r.work}, group: *req.GroupID, member: *req.MemberID,
	}
	f.acks = acknowledging{
		broker: b, origin: r.origin(), group: f.group, member: f.member, rights: r.Rights,
		renew: req.IsRenewAck, election: &f.election,
	}
	f.readPartitions()
	f.overLimit = protocol.HasTag(&req.UnknownTags, tagged.WantOverLimit)
	if n, ok := protocol.CountTag(&req.UnknownTags, tagged.KeyRecords); ok {
		f.keyRecords = int(min(n, int64(req.MaxRecords)))
	}
	var err error
	if f.lock, err = shareTime(&req.UnknownTags, tagged.Visibility); err != nil {
		return nil, err
	}
	var ended []*endedShareSession
	by := shareOpener{r.session, bounds.Caller(r.Caller.Principal), r.Client}
	f.context, ended, err = b.shareSessionCache.open(by, shareKey{f.group, f.member}, req, len(f.acks.partitions) > 0)
	b.releaseShares(ended...)
	return f, err
}

// refuseShareFetch checks the parameters of a request. A request that renews locks must not fetch,
// because the fetch could take longer than the renewed lock (KIP-1222).
func refuseShareFetch(req *kmsg.ShareFetchRequest) error {
	switch {
	case req.ShareAcquireMode != acquireBatches && req.ShareAcquireMode != acquireRecords:
		return fmt.Errorf("%w: unknown acquire mode %d", kerr.InvalidRequest, req.ShareAcquireMode)
	case req.IsRenewAck && (req.MaxBytes != 0 || req.MinBytes != 0 || req.MaxRecords != 0 || req.MaxWaitMillis != 0):
		return fmt.Errorf("%w: max_bytes, min_bytes, max_records and max_wait_ms must be 0 if is_renew_ack is true", kerr.InvalidRequest)
	}
	return nil
}

// readPartitions collects the acknowledgements and the state epochs of the request.
func (f *shareFetching) readPartitions() {
	for i := range f.req.Topics {
		t := &f.req.Topics[i]
		for j := range t.Partitions {
			rp := &t.Partitions[j]
			key := metadata.TopicPartition{Topic: t.TopicID, Partition: rp.Partition}
			if epoch, ok := protocol.CountTag(&rp.UnknownTags, tagged.StateEpoch); ok {
				if f.epochs == nil {
					f.epochs = map[metadata.TopicPartition]int64{}
				}
				f.epochs[key] = epoch
			}
			if len(rp.AcknowledgementBatches) == 0 {
				continue
			}
			p := f.acks.partition(key)
			for k := range rp.AcknowledgementBatches {
				batch := &rp.AcknowledgementBatches[k]
				f.acks.add(p, batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes, &batch.UnknownTags)
			}
		}
	}
}

// run acquires records until the request can be answered.
func (f *shareFetching) run(waiting context.Context) {
	if waiting.Err() != nil {
		return // the client could not acknowledge them
	}
	if !f.wantsRecords() || f.minBytes <= 0 || f.req.MaxWaitMillis <= 0 || len(f.context.partitions) == 0 {
		f.findReplicas(waiting)
		f.acquire(0)
		return
	}
	timer := time.NewTimer(f.maxWait())
	defer timer.Stop()
	for !f.acquireOrWait(waiting, timer.C) {
	}
}

// wantsRecords returns false for requests that only acknowledge records or change the session.
func (f *shareFetching) wantsRecords() bool { return f.req.MaxRecords > 0 && f.maxBytes > 0 }

// acquireOrWait acquires records, or waits until some may be available. It returns true when the
// request can be answered, with or without records.
func (f *shareFetching) acquireOrWait(waiting context.Context, timeout <-chan time.Time) (done bool) {
	w := f.broker.Partitions.NewWaitingFetch(int64(f.minBytes), f.context.idleSince)
	f.findReplicas(waiting)
	// Watching begins before acquire, so that no record that becomes available after it is missed.
	for i := range f.results {
		if r := f.results[i].replica; r != nil {
			r.ShareWatch(w, f.group)
			defer func() { r.ShareUnwatch(w, f.group, done) }()
		}
	}
	f.acquire(f.minBytes)
	if f.records > 0 || f.newError {
		return true
	}
	reason := f.park(waiting, timeout, w)
	handed := f.collectHandOff(w)
	if f.lostRights() {
		f.returnAcquired()
		return true
	}
	if handed {
		return true
	}
	if reason == parkedTimeout {
		f.acquire(0) // now fewer than min bytes will do
	}
	return reason != parkedAvailable
}

// parked is the reason why a parked request continues.
type parked int

const (
	parkedAvailable parked = iota // there may be records, or memory for them
	parkedTimeout
	parkedGone // the client has disconnected, or its session has ended
)

// park waits until it is worth trying again. Meanwhile a partition may hand records directly to the
// request; collectHandOff returns them.
func (f *shareFetching) park(waiting context.Context, timeout <-chan time.Time, w WaitingFetch) parked {
	f.work.pause()
	defer f.work.resume()
	reason := parkedGone
	records, memory := w.C(), f.memory.Queue()
	defer f.memory.Leave()
	if memory == nil {
		w.Offer(f.wanted(f.minBytes))
		defer w.Withdraw()
	} else {
		records = nil // records are available, but there is no memory for them
	}
	select {
	case <-records:
		reason = parkedAvailable
	case <-memory:
		reason = parkedAvailable
	case <-timeout:
		reason = parkedTimeout
	case <-waiting.Done():
	case <-f.context.session.ended:
	}
	if waiting.Err() != nil || f.context.over() {
		return parkedGone
	}
	return reason
}

// findReplicas finds this broker's replicas of the session's partitions.
func (f *shareFetching) findReplicas(waiting context.Context) {
	img := f.broker.Metadata.Image()
	f.results = f.results[:0]
	for i := range f.context.partitions {
		p := f.context.partitions[i].TopicPartition
		r := shareFetched{TopicPartition: p, response: protocol.NewShareFetchPartition(p.Partition)}
		t, err := readableTopic(img, p.Topic, f.acks.rights)
		if err == nil {
			r.topicID = t.ID
			r.replica, err = f.election.awaitReplica(waiting, f.broker, t, p.Partition)
		}
		if err != nil {
			r.replica = nil
			r.fail(err)
		}
		f.results = append(f.results, r)
	}
}

// acquire acquires the available records, if they have at least `least` bytes. It notes whether
// there is an error that the client does not know yet. Only such an error ends the wait: otherwise
// the client would repeat its request without a pause.
func (f *shareFetching) acquire(least int) {
	f.records, f.bytes, f.alone, f.newError = 0, 0, false, false
	defer f.memory.ReleaseUnused()
	for _, i := range f.broker.shareSessionCache.roundRobin.order(f.group, f.results) {
		r := &f.results[i]
		if r.replica != nil {
			r.fail(nil)
			f.acquireFrom(r, least)
		}
		code := r.response.ErrorCode
		f.newError = f.newError || code != 0 && code != f.context.partitions[i].lastError
	}
}

// collectHandOff collects the records that a partition handed over while the request was parked. It
// returns false if there are none.
func (f *shareFetching) collectHandOff(w Waiter) bool {
	for i := range f.results {
		r := &f.results[i]
		if r.replica == nil {
			continue
		}
		if r.acquiring = r.replica.ShareHanded(w); r.acquiring != nil {
			r.fail(nil) // an error of the last attempt is over
			f.records, f.bytes = r.acquiring.Taken()
			return true
		}
	}
	return false
}

// returnAcquired returns the acquired records to their partitions, because the client, its session
// or its right is gone. The end of a session releases only the records that were acquired before it.
func (f *shareFetching) returnAcquired() {
	for i := range f.results {
		if r := &f.results[i]; r.acquiring != nil {
			r.replica.ShareReturn(f.group, f.member, r.acquiring)
			r.acquiring = nil
		}
	}
}

// wanted returns the arguments to acquire records of the next partition, within the rest of the
// request's limits. Nothing is acquired unless the response then has at least `least` bytes.
func (f *shareFetching) wanted(least int) delivery.AcquireArgs {
	return delivery.AcquireArgs{
		Group: f.group, Member: f.member, MaxRecords: int(f.req.MaxRecords) - f.records, BatchSize: max(int(f.req.BatchSize), 0),
		RecordLimit: f.limitsRecords(), KeyRecords: f.keyRecords, MaxBytes: f.maxBytes - f.bytes, MinOne: f.bytes == 0,
		Others: f.records > 0, MinBytes: max(least-f.bytes, 0), Lock: f.lock, Memory: f.memory,
		Abandons: !share.Detached(f.member),
	}
}

// defaultPollRecords is the default of max.poll.records in Kafka's clients.
const defaultPollRecords = 500

// limitsRecords says whether MaxRecords is exact. librdkafka lacks share.acquire.mode, so there a
// lowered max.poll.records asks for that.
func (f *shareFetching) limitsRecords() bool {
	return f.req.ShareAcquireMode == acquireRecords ||
		f.req.MaxRecords < defaultPollRecords && isLibrdkafka(f.request.session.Software())
}

// acquireFrom acquires records of one partition, within the rest of the request's limits. The first
// batch of a response may exceed them, so that the consumer always makes progress (KIP-74).
func (f *shareFetching) acquireFrom(r *shareFetched, least int) {
	if f.records >= int(f.req.MaxRecords) || f.bytes >= f.maxBytes || f.alone {
		return
	}
	args := f.wanted(least)
	args.StateEpoch, args.OverLimit = f.epochs[r.TopicPartition], f.overLimit
	acquiring, err := r.replica.ShareAcquire(args)
	if err != nil {
		r.fail(err)
		if args.StateEpoch != 0 && errors.Is(err, kerr.FencedStateEpoch) || args.OverLimit && errors.Is(err, kerr.PolicyViolation) {
			r.response.ErrorCode = errorCode(err) // the client has asked for this error
		}
		return
	}
	if r.acquiring = acquiring; acquiring != nil {
		n, size := acquiring.Taken()
		f.records, f.bytes, f.alone = f.records+n, f.bytes+size, acquiring.Alone()
		if len(f.results) > 1 {
			f.broker.shareSessionCache.roundRobin.noteServed(f.group, r.TopicPartition)
		}
	}
}

// wait waits until the acknowledgements and the acquisitions are durable.
func (f *shareFetching) wait(ctx context.Context) {
	f.work.pause()
	defer f.work.resume()
	ctx, cancel := context.WithTimeout(ctx, shareCommitWait)
	defer cancel()
	f.acks.wait(ctx)
	for i := range f.results {
		r := &f.results[i]
		if r.acquiring == nil {
			continue
		}
		got, err := r.acquiring.Wait(ctx)
		if err != nil && ctx.Err() != nil {
			// They may be locked all the same, but the client does not get them.
			r.replica.ShareReturn(f.group, f.member, r.acquiring)
		}
		if err != nil {
			f.noteUnsent(r)
			r.fail(err)
			continue
		}
		if share.Detached(f.member) {
			r.response.StateEpoch, r.response.MaxPriority = got.StateEpoch, got.MaxPriority
		}
		r.records = got.Records
		r.response.RecordBytes = int32(len(got.Records))
		r.response.Acquired = make([]protocol.AcquiredRecords, len(got.Acquired))
		for j, a := range got.Acquired {
			to := &r.response.Acquired[j]
			to.FirstOffset, to.LastOffset, to.DeliveryCount = int64(a.First), int64(a.Last), a.DeliveryCount
			if a.DeliveryCount > 1 {
				to.FirstDelivery = int64(a.FirstSecond) * 1000
			}
		}
	}
}

// fail sets a partition's error; nil clears it. Errors that share consumers do not know are
// replaced, because the Java client ends its application after them.
func (r *shareFetched) fail(err error) {
	a := &r.response
	a.ErrorCode, a.ErrorMessage = errorCode(err), errorMessage(err)
	instead := kerr.UnknownServerError
	switch a.ErrorCode {
	case 0, kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.KafkaStorageError.Code,
		kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.TopicAuthorizationFailed.Code:
		return
	case kerr.GroupIDNotFound.Code: // the group has no share partition for it
		instead = kerr.UnknownTopicOrPartition
	case kerr.RequestTimedOut.Code: // there is no majority now: the client retries
		instead = kerr.OffsetNotAvailable
	}
	a.ErrorCode, a.ErrorMessage = instead.Code, kmsg.StringPtr(err.Error())
}
