package handler

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/trace"
)

const (
	minProduceVersion = 3 // the first version with batches of format 2
	// minCommitWait is the shortest time that a request waits for its commit, even if its timeout
	// is 0. A commit usually takes milliseconds. A client that got REQUEST_TIMED_OUT before it
	// would send the same records again.
	minCommitWait = time.Second
	// minLocalWait is the shortest such time for acks=1. Its client sets a timeout for a local
	// write, but the response waits for the commit, as with acks=all.
	minLocalWait = 30 * time.Second
)

// producing is the state of one Produce request.
type producing struct {
	broker   *Broker
	img      *metadata.Image
	req      *kmsg.ProduceRequest
	clientID string
	registry bool           // the client is the schema registry
	rights   *access.Rights // nil: the client may do everything; used by startProduce only
	began    time.Time
	resp     *kmsg.ProduceResponse
	deadline time.Time
	waiting  context.Context // ends when the client has disconnected; used by startProduce only
	election electionWait    // used by startProduce only
	order    *produceOrder   // of the batches on this connection
	waits    []produceWait
	gaps     []sequenceGap
	leaders  leaders
	checks   transactionChecks // of batches that begin a transaction; used by startProduce only
	err      error             // one partition's error, for acks=0
}

// produceWait is a proposed batch. Its result goes to resp.Topics[topic].Partitions[partition].
type produceWait struct {
	topic, partition int
	sent             sentBatch
	append           Append
	traced           *trace.Batch
}

// sequenceGap is a batch that may have been refused only because an earlier one was.
type sequenceGap struct {
	batchPosition

	sent sentBatch
}

// startProduce validates and proposes every batch of the request, in order. It blocks while too
// many proposals are pending, which slows down its connection.
func (b *Broker) startProduce(r *Request) *producing {
	req, _ := r.Body.(*kmsg.ProduceRequest)
	// As in Kafka, a topic without partitions is not answered.
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return len(t.Partitions) == 0 })
	img := b.Metadata.Image()
	p := &producing{
		broker: b, img: img, req: req, clientID: r.Caller.ClientID, rights: r.Rights, began: r.began, resp: newResponse[*kmsg.ProduceResponse](req),
		deadline: time.Now().Add(produceWaitTime(req)), waiting: r.Waiting, election: electionWait{work: &r.work}, order: &r.session.order,
		leaders: leaders{broker: b, origin: r.origin()}, registry: r.Caller.IsRegistry(),
	}
	p.resp.Topics = make([]kmsg.ProduceResponseTopic, len(req.Topics))
	refused := refuseProduce(req)
	if refused == nil && req.TransactionID != nil {
		p.checks, refused = p.verify()
		defer p.checks.release()
	}
	for i := range req.Topics {
		p.startTopic(i, refused)
	}
	return p
}

// produceWaitTime returns how long the response may wait for the commit.
func produceWaitTime(req *kmsg.ProduceRequest) time.Duration {
	if req.Acks != -1 {
		return max(commitWait(req.TimeoutMillis), minLocalWait)
	}
	return commitWait(req.TimeoutMillis)
}

// commitWait returns how long a request with this timeout waits for the commit of its proposals.
func commitWait(timeoutMillis int32) time.Duration {
	return max(time.Duration(timeoutMillis)*time.Millisecond, minCommitWait)
}

// refuseProduce returns an error if the request as a whole is invalid. Each partition is answered
// with it.
func refuseProduce(req *kmsg.ProduceRequest) error {
	switch {
	case req.Version < minProduceVersion:
		return kerr.UnsupportedVersion
	case req.Acks < -1 || req.Acks > 1:
		return kerr.InvalidRequiredAcks
	case req.TransactionID == nil && anyTransactional(req):
		return kerr.TransactionalIDAuthorizationFailed // as in Kafka, for transactional batches without a transactional id
	}
	return nil
}

// anyTransactional says whether any batch of the request is marked as transactional. Copies for a
// mirror do not count, because their transactions belong to another cluster.
func anyTransactional(req *kmsg.ProduceRequest) bool {
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			rp := &req.Topics[i].Partitions[j]
			b := batch.Batch(rp.Records)
			if checkBatch(b, req.Version) == nil && b.Attributes()&batch.AttrTransactional != 0 && !isMirrorWrite(rp) {
				return true
			}
		}
	}
	return false
}

// startTopic proposes the batches for one topic of the request. If refused is not nil, it is the
// error for all of them.
func (p *producing) startTopic(i int, refused error) {
	rt := &p.req.Topics[i]
	st := &p.resp.Topics[i]
	st.Default()
	st.Topic, st.TopicID = rt.Topic, rt.TopicID
	st.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(rt.Partitions))
	var t *metadata.Topic
	err := refused
	if err == nil {
		t, err = p.topic(rt)
	}
	for j := range rt.Partitions {
		rp, sp := &rt.Partitions[j], &st.Partitions[j]
		sp.Default()
		sp.Partition = rp.Partition
		sp.BaseOffset, sp.LogAppendTime, sp.LogStartOffset = -1, -1, -1
		if err != nil {
			p.fail(sp, metadata.TopicID{}, err)
			continue
		}
		if isMirrorWrite(rp) {
			p.startMirrorWrite(t, batchPosition{i, j})
			continue
		}
		traced := p.trace(t, rp)
		sent := readSentBatch(metadata.TopicPartition{Topic: t.ID, Partition: rp.Partition}, rp.Records)
		a, err := p.propose(t, rp, batchPosition{i, j}, sent)
		if err != nil {
			p.order.remember(sent, err)
			p.fail(sp, t.ID, err)
			sp.LogStartOffset = p.logStartAfter(err, t, rp)
			if mayFollowRefusal(err) {
				p.gaps = append(p.gaps, sequenceGap{batchPosition{i, j}, sent})
			}
			continue
		}
		traced.Proposed()
		p.waits = append(p.waits, produceWait{topic: i, partition: j, sent: sent, append: a, traced: traced})
	}
}

// propose checks one batch and proposes it, without waiting for the outcome.
func (p *producing) propose(
	t *metadata.Topic, rp *kmsg.ProduceRequestTopicPartition, at batchPosition, sent sentBatch,
) (Append, error) {
	replica, err := p.awaitReplica(t, rp.Partition)
	if err != nil {
		return nil, err
	}
	if err := checkBatch(rp.Records, p.req.Version); err != nil {
		return nil, err
	}
	if err := p.order.check(sent, replica.KnowsProducer); err != nil {
		return nil, err
	}
	if err := p.checkInSync(t, rp.Partition, replica.MinInsyncReplicas()); err != nil {
		return nil, err
	}
	var verification *partition.Verification
	if check := p.checks[at]; check != nil {
		if check.err != nil {
			return nil, check.err
		}
		verification = check.verification
	}
	from := partition.Sender{
		Client: p.clientID, User: p.rights.UserID(), OnFull: onFull(&rp.UnknownTags), Registry: p.registry,
	}
	if p.rights != nil { // without MayWrite, the partition saves a pass over the records
		from.MayWrite = p.mayWrite
	}
	return replica.Produce(from, batch.Batch(rp.Records), verification)
}

// onFull reads the tagged fields of a batch. Only package queue asks for repeated records.
func onFull(tags *kmsg.Tags) queueing.OnFull {
	switch {
	case protocol.HasTag(tags, tagged.LeaveRefused):
		return queueing.LeaveRefused
	case protocol.HasTag(tags, tagged.WantRepeated):
		return queueing.NameRefused
	}
	return queueing.RefuseBatch
}

// mayWrite says whether the client may write to a topic that a record names.
func (p *producing) mayWrite(topic string) bool {
	return metadata.ValidateTopicName(topic) == nil &&
		p.rights.May(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, topic)
}

// awaitReplica returns this broker's replica of a partition. If the replica was just elected
// leader, it waits, and later requests on the connection wait, too.
func (p *producing) awaitReplica(t *metadata.Topic, partition int32) (Replica, error) {
	return p.election.awaitReplica(p.waiting, p.broker, t, partition)
}

// checkInSync refuses acks=all if fewer replicas than min.insync.replicas are in service, as far as
// this broker knows. Replicas that are behind count: Raft needs a majority for every write anyway, so
// the write waits for them if necessary. A higher minimum is checked only here, before the write, so a
// committed batch is never answered with NOT_ENOUGH_REPLICAS_AFTER_APPEND. As in Kafka, a topic with
// fewer replicas than min.insync.replicas needs all of them.
func (p *producing) checkInSync(t *metadata.Topic, partition int32, least int) error {
	if p.req.Acks != -1 || least <= 1 {
		return nil
	}
	assigned, serving := t.Partitions[partition], 0
	for _, node := range assigned.Replicas {
		if node == p.broker.Node || !slices.Contains(assigned.Adding, node) && p.broker.Metadata.InService(node, t.ID, partition) {
			serving++
		}
	}
	if least = min(least, len(assigned.Replicas)); serving < least {
		return fmt.Errorf("%w: %d replicas are in service, min.insync.replicas is %d", kerr.NotEnoughReplicas, serving, least)
	}
	return nil
}

// checkBatch checks the rules of the Produce API: exactly one batch, of format 2, and with a
// compression that the request's version allows.
func checkBatch(b []byte, version int16) error {
	const magicAt, attributesAt, overhead, zstd = 16, 21, 12, 4
	if len(b) == 0 {
		return fmt.Errorf("a Produce request must hold one record batch per partition: %w", kerr.InvalidRecord)
	}
	if len(b) < batch.HeaderLen {
		return fmt.Errorf("a record batch has at least %d bytes, this one has %d: %w", batch.HeaderLen, len(b), kerr.CorruptMessage)
	}
	if b[magicAt] != 2 {
		return fmt.Errorf("record batch has magic %d instead of 2: %w", b[magicAt], kerr.InvalidRecord)
	}
	size := int64(int32(binary.BigEndian.Uint32(b[8:]))) + overhead
	switch {
	case size > int64(len(b)) || size < batch.HeaderLen:
		return fmt.Errorf("record batch has a length of %d bytes in its header, but %d were sent: %w", size, len(b), kerr.CorruptMessage)
	case size < int64(len(b)):
		return fmt.Errorf("more than one record batch for a partition: %w", kerr.InvalidRecord)
	case version < 7 && b[attributesAt+1]&7 == zstd:
		return fmt.Errorf("zstd needs Produce version 7, this is %d: %w", version, kerr.UnsupportedCompressionType)
	}
	return nil
}

// finish waits for the commits and answers. With acks=0 there is no response, but the wait bounds
// the batches that such a client has in flight. After a failure the connection is closed, because
// that is the only way to tell the client.
func (p *producing) finish(ctx context.Context) Reply {
	if !p.ready() { // a deadline is expensive
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, p.deadline)
		defer cancel()
	}
	for i := range p.waits {
		p.waits[i].traced.Search() // while the batches are being replicated
	}
	// The last batch is the most likely to be committed last. So the others rarely need a wait.
	for _, w := range slices.Backward(p.waits) {
		sp := &p.resp.Topics[w.topic].Partitions[w.partition]
		done, err := w.append.Wait(ctx)
		if err != nil {
			p.order.remember(w.sent, err)
			p.fail(sp, w.sent.Topic, err)
			continue
		}
		if w.traced.Found() {
			p.traceCommitted(&w, sp.Partition, done)
		}
		p.succeed(&p.req.Topics[w.topic].Partitions[w.partition], sp, done)
	}
	p.explainGaps()
	if p.req.Acks == 0 {
		if p.err != nil {
			return Reply{Close: fmt.Errorf("produce with acks=0: %w", p.err)}
		}
		return Reply{}
	}
	if p.req.Version >= 10 {
		for _, n := range p.leaders.seen {
			p.resp.Brokers = append(p.resp.Brokers, produceBroker(n))
		}
	}
	return Reply{Message: p.resp}
}

// explainGaps gives each batch behind a refused one the retriable error of that one.
func (p *producing) explainGaps() {
	for _, g := range p.gaps {
		if err := p.order.cause(g.sent); err != nil {
			p.fail(&p.resp.Topics[g.topic].Partitions[g.partition], g.sent.Topic, err)
		}
	}
}

func (*producing) succeed(rp *kmsg.ProduceRequestTopicPartition, sp *kmsg.ProduceResponseTopicPartition, done partition.Produced) {
	sp.ErrorCode = 0
	sp.BaseOffset = int64(done.BaseOffset)
	sp.LogAppendTime = done.LogAppendTime
	sp.LogStartOffset = int64(done.LogStartOffset)
	if len(done.Repeated) > 0 && protocol.HasTag(&rp.UnknownTags, tagged.WantRepeated) {
		repeated := make([]protocol.Repeated, len(done.Repeated))
		for i, r := range done.Repeated {
			repeated[i] = protocol.Repeated{Index: int32(r.Index), Original: int64(r.Original)}
		}
		protocol.SetRepeatedTag(&sp.UnknownTags, tagged.Repeated, repeated)
	}
}

// fail sets a partition's error, and names the current leader if the client needs to know it.
func (p *producing) fail(sp *kmsg.ProduceResponseTopicPartition, topic metadata.TopicID, err error) {
	if p.err == nil {
		p.err = err
	}
	sp.ErrorCode = errorCode(err)
	sp.ErrorMessage = errorMessage(err)
	sp.ErrorRecords = errorRecords(err)
	kafkaerr.SetReason(&sp.UnknownTags, sp.ErrorCode, err)
	if p.req.Version < 10 || !isNotLeader(sp.ErrorCode) {
		return
	}
	if id, epoch, ok := p.leaders.find(topic, sp.Partition); ok {
		sp.CurrentLeader.LeaderID, sp.CurrentLeader.LeaderEpoch = int32(id), epoch
	}
}

// errorRecords names the records because of which a batch was refused (KIP-467).
func errorRecords(err error) []kmsg.ProduceResponseTopicPartitionErrorRecord {
	var refused *partition.RecordErrors
	if !errors.As(err, &refused) {
		return []kmsg.ProduceResponseTopicPartitionErrorRecord{}
	}
	named := make([]kmsg.ProduceResponseTopicPartitionErrorRecord, len(refused.Records))
	for i, r := range refused.Records {
		named[i].Default()
		named[i].RelativeOffset, named[i].ErrorMessage = r.Index, &r.Message
	}
	return named
}

// ready says whether the outcome of every batch is known, so that the request's buffer can be
// reused.
func (p *producing) ready() bool {
	for i := range p.waits {
		if !p.waits[i].append.Settled() {
			return false
		}
	}
	return true
}

func produceBroker(n protocol.NodeEndpoint) kmsg.ProduceResponseBroker {
	b := kmsg.NewProduceResponseBroker()
	b.NodeID, b.Host, b.Port, b.Rack = n.NodeID, n.Host, n.Port, n.Rack
	return b
}
