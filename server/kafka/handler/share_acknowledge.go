package handler

import (
	"context"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const (
	// shareCommitWait is how long a response waits for acquisitions and acknowledgements to be
	// durable. Clients time out after 30 s (request.timeout.ms).
	shareCommitWait = 20 * time.Second
	// longestShareLock bounds the locks and delays that a request may ask for. It is Amazon SQS's
	// limit for a visibility timeout.
	longestShareLock = 12 * time.Hour
	// maxShareMember bounds the characters of member ids, as in Kafka, where they are UUIDs. The
	// ids of detached members also have a prefix.
	maxShareMember = 36
	// maxShareAcks bounds the acknowledgements of one request for a partition, and with them its
	// batches. It equals the largest allowed share.partition.max.record.locks, so no member can
	// have more records to acknowledge.
	maxShareAcks = 1_000_000
)

// shareRefusal returns an error if share groups are disabled, or if a group or member id is
// invalid.
func (b *Broker) shareRefusal(group, member *string) error {
	switch {
	case b.Metadata.Image().Feature(metadata.FeatureShare) < 1:
		return kerr.UnsupportedVersion
	case group == nil:
		return fmt.Errorf("%w: the group id is missing", kerr.InvalidRequest)
	case member == nil || !isShareMember(*member):
		return fmt.Errorf("%w: a member id must have 1 to %d characters", kerr.InvalidRequest, maxShareMember)
	}
	return nil
}

func isShareMember(member string) bool {
	most := maxShareMember
	if share.Detached(member) {
		most += len(queueing.DetachedPrefix)
	}
	return member != "" && utf8.RuneCountInString(member) <= most
}

// shareTime returns the duration in a tagged field of a request; 0 if the field is missing.
func shareTime(tags *kmsg.Tags, tag uint32) (time.Duration, error) {
	d, err := protocol.MillisTag(tags, tag)
	if err != nil || d > longestShareLock {
		return 0, fmt.Errorf("%w: tagged field %d must be at most %d ms", kerr.InvalidRequest, tag, longestShareLock.Milliseconds())
	}
	return d, nil
}

// shareLockMillis returns for how long acquired records are locked: the time that the request asks
// for, or the group's setting.
func (b *Broker) shareLockMillis(group string, asked time.Duration) int32 {
	if asked > 0 {
		return int32(asked.Milliseconds())
	}
	value := b.Configs.GroupValue(b.Metadata.Image(), group, "share.record.lock.duration.ms")
	ms, err := strconv.ParseInt(value, 10, 32)
	invariant.Check(err == nil, "share.record.lock.duration.ms of group %q is %q", group, value)
	return int32(ms)
}

// acknowledging holds the acknowledgements of one request, a ShareAcknowledge or a ShareFetch.
type acknowledging struct {
	broker        *Broker
	origin        origin
	group, member string
	rights        *access.Rights // to read the topics
	renew         bool           // the request may renew locks
	lock          time.Duration  // new lock of renewed records; 0: the group's setting
	delay         time.Duration  // before released records are available again
	unseen        bool           // released records do not count as delivered
	cancel        bool           // the records wait, and are not to be delivered; see tagged.Cancel
	purge         bool           // see tagged.Purge
	running       bool           // see tagged.CancelRunning
	promote       bool           // see tagged.Promote
	keepReceipt   bool           // see tagged.KeepReceipt
	keep          bool           // nobody waits for the outcome soon; see delivery.AcknowledgeArgs
	workerError   string         // why the records are released or rejected
	election      *electionWait
	partitions    []acknowledged
	at            map[metadata.TopicPartition]int
}

// acknowledged holds the acknowledgements for one partition, and their outcome.
type acknowledged struct {
	metadata.TopicPartition // with the topic id that clients use

	acks    []share.Ack
	types   int              // number of acknowledgement types in acks
	topicID metadata.TopicID // the topic's id in the cluster
	change  ShareChange      // nil: nothing to wait for
	err     error
}

// partition returns the entry for a partition, and adds it if necessary. A request may name a
// partition several times.
func (a *acknowledging) partition(key metadata.TopicPartition) *acknowledged {
	i, known := a.at[key]
	if !known {
		if a.at == nil {
			a.at = make(map[metadata.TopicPartition]int)
		}
		i = len(a.partitions)
		a.at[key] = i
		a.partitions = append(a.partitions, acknowledged{TopicPartition: key})
	}
	return &a.partitions[i]
}

// add adds one batch of acknowledgements. It must be valid and follow the batches before it.
// Otherwise all acknowledgements for the partition fail. tags are those of the batch.
func (a *acknowledging) add(p *acknowledged, first, last int64, types []int8, tags *kmsg.Tags) {
	n := len(p.acks)
	delivered, malformed := protocol.DeliveryTag(tags)
	switch {
	case p.err != nil:
		return
	case first < 0 || first > last:
		p.err = fmt.Errorf("%w: invalid range of offsets, %d to %d", kerr.InvalidRequest, first, last)
		return
	case n > 0 && share.Offset(first) <= p.acks[n-1].Last:
		p.err = fmt.Errorf("%w: offset %d does not follow %d", kerr.InvalidRequest, first, p.acks[n-1].Last)
		return
	case p.types+len(types) > maxShareAcks:
		p.err = fmt.Errorf("%w: more than %d acknowledgements", kerr.InvalidRequest, maxShareAcks)
		return
	case len(types) != 1 && int64(len(types)-1) != last-first:
		p.err = fmt.Errorf("%w: %d acknowledgement types for offsets %d to %d, want one or one for each", kerr.InvalidRequest, len(types), first, last)
		return
	case (a.cancel || a.promote) && (n > 0 || first != last):
		p.err = fmt.Errorf("%w: a request can cancel or promote one record of a partition", kerr.InvalidRequest)
		return
	case malformed != nil:
		p.err = fmt.Errorf("%w: %w", kerr.InvalidRequest, malformed)
		return
	}
	ack := share.Ack{First: share.Offset(first), Last: share.Offset(last), Types: make([]share.AckType, len(types)), Delivery: delivered}
	for i, t := range types {
		if t < int8(share.Gap) || t > int8(share.Renew) || t == int8(share.Renew) && !a.renew {
			p.err = fmt.Errorf("%w: acknowledgement type %d is not allowed here", kerr.InvalidRequest, t)
			return
		}
		if ack.Types[i] = share.AckType(t); a.unseen && ack.Types[i] == share.Release {
			ack.Types[i] = share.Return
		}
	}
	p.acks, p.types = append(p.acks, ack), p.types+len(types)
}

// start applies all acknowledgements. A ShareFetch acquires records only after that.
func (a *acknowledging) start(waiting context.Context, img *metadata.Image) {
	for i := range a.partitions {
		p := &a.partitions[i]
		t, err := readableTopic(img, p.Topic, a.rights)
		if err != nil {
			p.err = err
			continue
		}
		p.topicID = t.ID
		if p.err == nil {
			p.change, p.err = a.change(waiting, t, p)
		}
	}
}

// change applies the acknowledgements for one partition. It returns nil if there is nothing to wait
// for.
func (a *acknowledging) change(waiting context.Context, t *metadata.Topic, p *acknowledged) (ShareChange, error) {
	r, err := a.election.awaitReplica(waiting, a.broker, t, p.Partition)
	if err != nil || len(p.acks) == 0 && !a.purge {
		return nil, err
	}
	return r.ShareAcknowledge(delivery.AcknowledgeArgs{
		Group: a.group, Member: a.member, Acks: p.acks, Lock: a.lock, Delay: a.delay, Keep: a.keep, Cancel: a.cancel,
		Error: a.workerError, Purge: a.purge, Running: a.running, Promote: a.promote, KeepReceipt: a.keepReceipt,
	})
}

// wait waits until all outcomes are durable.
func (a *acknowledging) wait(ctx context.Context) {
	for i := range a.partitions {
		if p := &a.partitions[i]; p.change != nil {
			p.err = p.change.Wait(ctx)
		}
	}
}

// code returns the error code for a partition. As in Kafka, a group without a share partition for
// it gets UNKNOWN_TOPIC_OR_PARTITION.
func (p *acknowledged) code() int16 {
	code := errorCode(p.err)
	if code == kerr.GroupIDNotFound.Code {
		return kerr.UnknownTopicOrPartition.Code
	}
	return code
}

// shareAcknowledge answers ShareAcknowledge.
func (b *Broker) shareAcknowledge(ctx context.Context, r *Request) Reply {
	req, _ := r.Body.(*kmsg.ShareAcknowledgeRequest)
	resp := newResponse[*kmsg.ShareAcknowledgeResponse](req)
	a, session, err := b.beginAcknowledge(r, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return Reply{Message: resp}
	}
	a.start(r.Waiting, b.Metadata.Image())
	r.work.pause()
	ctx, cancel := context.WithTimeout(ctx, shareCommitWait)
	defer cancel()
	a.wait(ctx)
	r.work.resume()
	a.noteWorker(r)
	if req.ShareSessionEpoch == finalEpoch {
		b.releaseShares(session.end())
	}
	resp.AcquisitionLockTimeoutMillis = b.shareLockMillis(a.group, a.lock)
	a.answer(resp)
	return Reply{Message: resp}
}

// beginAcknowledge checks a ShareAcknowledge request and finds its session.
func (b *Broker) beginAcknowledge(r *Request, req *kmsg.ShareAcknowledgeRequest) (*acknowledging, *shareContext, error) {
	if err := b.shareRefusal(req.GroupID, req.MemberID); err != nil {
		return nil, nil, err
	}
	a := &acknowledging{
		broker: b, origin: r.origin(), group: *req.GroupID, member: *req.MemberID, rights: r.Rights,
		renew:    req.IsRenewAck,
		election: &electionWait{work: &r.work},
	}
	var err error
	if a.lock, err = shareTime(&req.UnknownTags, tagged.RenewLock); err != nil {
		return nil, nil, err
	}
	if a.delay, err = shareTime(&req.UnknownTags, tagged.ReleaseDelay); err != nil {
		return nil, nil, err
	}
	a.workerError = queueing.WorkerError(string(protocol.BytesTag(&req.UnknownTags, tagged.WorkerError)))
	a.unseen = protocol.HasTag(&req.UnknownTags, tagged.Return)
	a.keepReceipt = protocol.HasTag(&req.UnknownTags, tagged.KeepReceipt)
	a.running = protocol.HasTag(&req.UnknownTags, tagged.CancelRunning)
	a.cancel = protocol.HasTag(&req.UnknownTags, tagged.Cancel) || a.running
	a.promote = protocol.HasTag(&req.UnknownTags, tagged.Promote)
	a.purge = protocol.HasTag(&req.UnknownTags, tagged.Purge)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			rp := &t.Partitions[j]
			p := a.partition(metadata.TopicPartition{Topic: t.TopicID, Partition: rp.Partition})
			for k := range rp.AcknowledgementBatches {
				batch := &rp.AcknowledgementBatches[k]
				a.add(p, batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes, &batch.UnknownTags)
			}
		}
	}
	if req.ShareSessionEpoch == initialEpoch && share.Detached(a.member) {
		return a, nil, nil // its records stay acquired without a session, so it needs none here either
	}
	named := make([]metadata.TopicPartition, len(a.partitions))
	for i := range a.partitions {
		named[i] = a.partitions[i].TopicPartition
	}
	session, err := b.shareSessionCache.acknowledge(r.session, shareKey{a.group, a.member}, req.ShareSessionEpoch, named)
	return a, session, err
}

// answer fills in the outcome of each partition.
func (a *acknowledging) answer(resp *kmsg.ShareAcknowledgeResponse) {
	who := leaders{broker: a.broker, origin: a.origin}
	topics := make(map[metadata.TopicID]int)
	for i := range a.partitions {
		p := &a.partitions[i]
		at, known := topics[p.Topic]
		if !known {
			at = len(resp.Topics)
			topics[p.Topic] = at
			t := kmsg.NewShareAcknowledgeResponseTopic()
			t.TopicID = p.Topic
			resp.Topics = append(resp.Topics, t)
		}
		rp := kmsg.NewShareAcknowledgeResponseTopicPartition()
		rp.Partition, rp.ErrorCode, rp.ErrorMessage = p.Partition, p.code(), errorMessage(p.err)
		kafkaerr.SetReason(&rp.UnknownTags, rp.ErrorCode, p.err)
		rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = -1, -1
		if a.purge && p.change != nil && p.err == nil {
			protocol.SetCountTag(&rp.UnknownTags, tagged.Purge, p.change.Purged())
		}
		if isNotLeader(rp.ErrorCode) {
			rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = who.otherLeader(p.topicID, p.Partition)
		}
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, rp)
	}
	for _, n := range who.seen {
		e := kmsg.NewShareAcknowledgeResponseNodeEndpoint()
		e.NodeID, e.Host, e.Port, e.Rack = n.NodeID, n.Host, n.Port, n.Rack
		resp.NodeEndpoints = append(resp.NodeEndpoints, e)
	}
}
