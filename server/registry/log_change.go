package registry

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/recoveryplan"
	"balsa/protocol/rules/registering"
	"balsa/protocol/tagged"
	"balsa/server/registry/subjects"
)

// decision reads the state and fills an entry. It runs under a lock, and again if another node is faster.
type decision func(*subjects.State, *subjects.Entry) error

// longestYield bounds the pause by which a node lets the others write.
const longestYield = 50 * time.Millisecond

// change decides about a subject, and returns when the entry is committed and applied here. After an error
// of the code Unavailable, the change may still take effect.
func (r *replica) change(ctx context.Context, subject string, decide decision) error {
	if err := r.catchUp(ctx); err != nil {
		return err
	}
	if e, err := r.decide(subject, decide); err != nil || !e.Changes() { // these need not wait for their turn
		return err
	}
	select {
	case r.writing <- struct{}{}:
		defer func() { <-r.writing }()
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
	if err := r.createTopic(ctx); err != nil {
		return err
	}
	for {
		e, err := r.decide(subject, decide)
		if err != nil || !e.Changes() {
			return err
		}
		began := time.Now()
		won, err := r.commit(ctx, e)
		if won {
			r.yield(ctx, time.Since(began))
		}
		if won || err != nil {
			return err
		}
	}
}

func (r *replica) decide(subject string, decide decision) (*subjects.Entry, error) {
	image := r.config.Image()
	r.mu.RLock()
	defer r.mu.RUnlock()
	if !r.loaded {
		return nil, unavailable(errCut)
	}
	site := subjects.Site{Cluster: image.ClusterID, Epoch: r.leader}
	e := r.state.Begin(site, image.NextProducer >= recoveryplan.ProducerMargin, r.config.Random())
	e.Subject = subject
	return e, decide(r.state, e)
}

// yield pauses for about one commit if entries of other nodes have lost lately. The leader's node is the
// fastest, and would always win otherwise.
func (r *replica) yield(ctx context.Context, commit time.Duration) {
	r.mu.RLock()
	void := r.void
	r.mu.RUnlock()
	if void != r.rivals {
		r.rivals = void
		timers.Sleep(ctx, min(commit, longestYield))
	}
}

func (r *replica) userOf(subject string) string {
	if subject == "" {
		return ""
	}
	return r.config.Bounds.UserOf(bounds.Topic, registering.TopicOf(subject))
}

// commit writes an entry until the log has one with its number, and says whether that is this one. A second
// copy is void, so it is safe to repeat a write whose outcome is unknown.
func (r *replica) commit(ctx context.Context, e *subjects.Entry) (won bool, err error) {
	written, err := r.room.Take(r.config.Now(), r.userOf(e.Subject), e.Growth())
	if err != nil {
		return false, subjects.NotPermitted.With("%v", err)
	}
	defer written()
	value := wire.Append(nil, e)
	r.mu.Lock()
	r.awaited, r.won = e.Nonce, false
	r.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	var offset int64
	err = retry(ctx, func() (err error) {
		offset, err = r.produce(ctx, value)
		return err
	})
	for err == nil && !r.hasRead(offset) {
		err = retry(ctx, func() error {
			_, err := r.fetch(ctx, 0)
			return cmp.Or(err, ctx.Err())
		})
	}
	if err != nil {
		return false, unavailable(err)
	}
	r.mu.RLock()
	won, void := r.won, r.state.Sequence() < e.Sequence
	r.mu.RUnlock()
	if void { // a recovery came between, so the next decision needs the new epoch
		return false, r.catchUp(ctx)
	}
	return won, nil
}

func (r *replica) hasRead(offset int64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.read.next > offset
}

func (r *replica) produce(ctx context.Context, value []byte) (offset int64, err error) {
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = batch.Build([][]byte{value}, r.config.Now().UnixMilli())
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, timers.WaitMillis(logTimeout)
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: registering.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{p}},
	}
	resp, err := req.RequestWith(ctx, r.config.Client)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNoPartition
	}
	answer := &resp.Topics[0].Partitions[0]
	return answer.BaseOffset, kafkaerr.FromCode(answer.ErrorCode, answer.ErrorMessage)
}

// createTopic creates the log for the first change.
func (r *replica) createTopic(ctx context.Context) error {
	if r.exists() {
		return nil
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{
		{Topic: registering.Topic, NumPartitions: -1, ReplicationFactor: -1},
	}
	create.Topics[0].UnknownTags.Set(tagged.ByRegistry, nil)
	created, err := create.RequestWith(ctx, r.config.Client)
	if err == nil && len(created.Topics) == 1 && created.Topics[0].ErrorCode != kerr.TopicAlreadyExists.Code {
		err = kafkaerr.FromCode(created.Topics[0].ErrorCode, created.Topics[0].ErrorMessage)
	}
	if err != nil {
		return unavailable(err)
	}
	if err := r.catchUp(ctx); err != nil || r.exists() {
		return err
	}
	return subjects.NotPermitted.With("An ordinary topic has the registry's name %s. Delete it.", registering.Topic)
}
