package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// Errors of a Cancellation.
var (
	ErrInFlight  = errors.New("a worker has received it")
	ErrDone      = errors.New("it is done, or was cancelled before")
	ErrNoMessage = errors.New("there is no such message")
)

// Cancellation is the result of Cancel for one message.
type Cancellation struct {
	ID     ID
	Groups []string // the groups for which it was cancelled
	// Done are the groups for which nothing was left to cancel: they have acknowledged the message or
	// given it up, their filter has refused it, or it was cancelled before.
	Done []string
	// Unsure means that the answer of a leader was lost, and that the message was done when Cancel asked
	// again. Most likely the first request has cancelled it, so its group is in Groups. But a worker
	// may have received and finished it meanwhile.
	Unsure bool
	// Err is nil if the message was cancelled for some group, and no group will get it. It wraps
	// ErrInFlight if a group has it, and is ErrDone if all groups are in Done.
	Err error
}

// maxCancels bounds the requests that one call of Cancel has on their way.
const maxCancels = 32

// Cancel takes back messages that wait, whether they are due or delayed. No group of their queue gets
// them afterwards, and they do not become dead letters. That holds for later
// groups too. It returns a result for each id, in their order.
//
// Cancel needs the rights of a worker, and passes over groups that the client may not describe. After
// an error it has cancelled nothing: *NotFoundError, *NotQueueError, *GroupError.
func (q *Queues) Cancel(ctx context.Context, ids ...ID) ([]Cancellation, error) {
	return q.changeMessages(ctx, tagged.Cancel, ids)
}

// CancelRunning is Cancel, also for messages in flight. Their workers are not interrupted, but the
// messages get no further delivery and no dead letter.
func (q *Queues) CancelRunning(ctx context.Context, ids ...ID) ([]Cancellation, error) {
	return q.changeMessages(ctx, tagged.CancelRunning, ids)
}

// Promotion is the result of Promote for one message. It is due for its Groups.
type Promotion = Cancellation

// Promote makes delayed messages due now, including retries. They keep their ids and delivery
// counts. A message that is due already is no error. Promote has the same rights and errors as Cancel.
func (q *Queues) Promote(ctx context.Context, ids ...ID) ([]Promotion, error) {
	return q.changeMessages(ctx, tagged.Promote, ids)
}

func (q *Queues) changeMessages(ctx context.Context, tag uint32, ids []ID) ([]Cancellation, error) {
	topics, groups := map[string]topic{}, map[string][]string{}
	for _, id := range ids {
		var err error
		if groups[id.Queue] != nil {
			continue
		}
		if groups[id.Queue], err = q.groupsOf(ctx, id.Queue, ""); err != nil {
			return nil, err
		}
		if len(groups[id.Queue]) > 1 { // a refusal must come before the first group is changed
			if err := q.mayWork(ctx, groups[id.Queue]...); err != nil {
				return nil, err
			}
		}
		if topics[id.Queue], err = q.topic(ctx, id.Queue); err != nil {
			return nil, err
		}
	}
	results := make([]Cancellation, len(ids))
	slots := make(chan struct{}, maxCancels)
	var running sync.WaitGroup
	for i, id := range ids {
		slots <- struct{}{}
		running.Go(func() {
			results[i] = q.changeMessage(ctx, tag, topics[id.Queue], groups[id.Queue], id)
			<-slots
		})
	}
	running.Wait()
	return results, nil
}

// changeMessage changes a message for each group, also if that fails for some.
func (q *Queues) changeMessage(ctx context.Context, tag uint32, t topic, groups []string, id ID) Cancellation {
	c := Cancellation{ID: id}
	if id.Offset < 0 || !slices.ContainsFunc(t.partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == id.Partition }) {
		c.Err = ErrNoMessage
		return c
	}
	for _, group := range groups {
		lost, err := q.changeFor(ctx, tag, t, group, id.Place)
		switch done := errors.Is(err, ErrDone); {
		case err == nil || done && lost:
			c.Groups, c.Unsure = append(c.Groups, group), c.Unsure || done
		case done:
			c.Done = append(c.Done, group)
		case c.Err != nil:
		case len(groups) > 1 && !errors.Is(err, ErrNoMessage):
			c.Err = fmt.Errorf("group %s: %w", group, err)
		default:
			c.Err = err
		}
	}
	if c.Err == nil && len(c.Groups) == 0 {
		c.Err = ErrDone
	}
	return c
}

// changeFor changes a message for one group, and retries until Patience ends. lost means that an
// attempt may have succeeded although it has failed.
func (q *Queues) changeFor(ctx context.Context, tag uint32, t topic, group string, at Place) (lost bool, err error) {
	for until := time.Now().Add(q.timeout()); ; {
		err = &LeaderError{t.name, at.Partition}
		if leader := t.leader(at.Partition); leader >= 0 {
			err = q.changeAt(ctx, tag, leader, t.id, group, at)
		}
		if errors.Is(err, kerr.InvalidRecordState) {
			return lost, refusedCancel(err)
		}
		if !awaitRetry(ctx, err, until) {
			return lost, err
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) { // the partition was added, and no worker has come since
			if err := q.Subscribe(ctx, group, t.name); err != nil {
				return lost, err
			}
		} else if _, unsent := errors.AsType[*LeaderError](err); !unsent {
			lost = true
		}
		if now, err := q.topic(ctx, t.name); err == nil && now.id == t.id {
			t = now
		}
	}
}

// refusedCancel translates INVALID_RECORD_STATE.
func refusedCancel(err error) error {
	switch {
	case errors.Is(err, kafkaerr.MessageInFlight):
		return ErrInFlight
	case errors.Is(err, kafkaerr.MessageDone):
		return ErrDone
	case errors.Is(err, kafkaerr.NoMessage):
		return ErrNoMessage
	}
	return err
}

// changeAt sends one request. Its member holds no message, so a broker that ignored the tagged field
// would refuse the acknowledgement.
func (q *Queues) changeAt(ctx context.Context, tag uint32, leader int32, topic [16]byte, group string, at Place) error {
	p := kmsg.NewShareAcknowledgeRequestTopicPartition()
	p.Partition, p.AcknowledgementBatches = at.Partition, batches(Accept, []Receipt{{Offset: at.Offset}})
	_, err := q.acknowledgeTagged(ctx, leader, topic, group, p, tag)
	return err
}

// acknowledgeTagged sends a ShareAcknowledge with a tagged field for one partition, as a new member.
// It returns the tagged fields of the partition's answer.
func (q *Queues) acknowledgeTagged(
	ctx context.Context, leader int32, topicID [16]byte, group string,
	p kmsg.ShareAcknowledgeRequestTopicPartition, tag uint32,
) (*kmsg.Tags, error) {
	t := kmsg.NewShareAcknowledgeRequestTopic()
	t.TopicID, t.Partitions = topicID, append(t.Partitions, p)
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.Topics = &group, kmsg.StringPtr(newID()), append(req.Topics, t)
	req.UnknownTags.Set(tag, nil)
	resp, err := request[*kmsg.ShareAcknowledgeResponse](ctx, q.broker(leader), req)
	switch {
	case err != nil:
		return nil, fmt.Errorf("ask node %d: %w", leader, err)
	case resp.ErrorCode != 0:
		return nil, kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return nil, fmt.Errorf("the answer of node %d names no partition", leader)
	}
	answer := &resp.Topics[0].Partitions[0]
	return &answer.UnknownTags, kafkaerr.FromTagged(answer.ErrorCode, answer.ErrorMessage, &answer.UnknownTags)
}
