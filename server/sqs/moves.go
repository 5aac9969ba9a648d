package sqs

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// move is a task that moves the messages of a dead-letter queue. The node that was asked for it runs
// it and keeps its state in the queue's extras. Any node can show it, or ask for its end there.
type move struct {
	ID       string `json:"id"`
	Status   string `json:"status"`
	To       string `json:"to,omitempty"` // queue; empty: where the messages came from
	Rate     int    `json:"rate,omitzero"`
	Moved    int64  `json:"moved"`
	Total    int64  `json:"total"`
	Started  int64  `json:"started"` // milliseconds since 1970, like Updated
	Updated  int64  `json:"updated"`
	Failures string `json:"failures,omitempty"` // why it failed
}

// The states of a move.
const (
	moveRunning    = "RUNNING"
	moveCompleted  = "COMPLETED"
	moveCancelling = "CANCELLING"
	moveCancelled  = "CANCELLED"
	moveFailed     = "FAILED"
)

const (
	moveReport = 2 * time.Second  // how often the state of a running move is saved
	moveSilent = 30 * time.Second // after that time without a report its node is gone
	maxMoves   = 10               // that are kept for a queue
	maxRate    = 500
)

// current returns the move as it is now: one that is not reported any more has failed.
func (m move) current(now time.Time) move {
	if m.active() && now.Sub(time.UnixMilli(m.Updated)).Abs() > moveSilent { // the clock may have been set back
		m.Status, m.Failures = moveFailed, "The node that moved the messages has stopped. Start another task for those that are left."
	}
	return m
}

func (m *move) active() bool { return m.Status == moveRunning || m.Status == moveCancelling }

// handle names a move of a queue for clients.
func (m *move) handle(queue string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(m.ID + "/" + queue))
}

// sourceOf returns the queue that an ARN names.
func (c *call) sourceOf(ctx context.Context, arn string) (string, topic, *wire.Error) {
	name, ok := queueing.QueueInARN(arn)
	if !ok {
		return "", topic{}, wire.InvalidParameterValue.With("%.200q is not the ARN of a queue, such as %sNAME.", arn, arnPrefix)
	}
	t, ok := c.topic(ctx, name)
	if !ok {
		return "", t, wire.ResourceNotFoundException.With("The resource that you specified for the ARN doesn't exist: %s", arn)
	}
	return name, t, nil
}

func (c *call) startMove(ctx context.Context, r *wire.StartMessageMoveTaskRequest) (any, error) {
	source, _, refused := c.sourceOf(ctx, r.SourceArn)
	if refused != nil {
		return nil, refused
	}
	m := move{ID: rand.Text(), Status: moveRunning, Started: c.now().UnixMilli()}
	m.Updated = m.Started
	if r.DestinationArn != "" {
		if m.To, _, refused = c.sourceOf(ctx, r.DestinationArn); refused != nil {
			return nil, refused
		}
	}
	if n := r.MaxNumberOfMessagesPerSecond; n != nil {
		if m.Rate = *n; m.Rate < 1 || m.Rate > maxRate {
			return nil, wire.InvalidParameterValue.With("Value %d for parameter MaxNumberOfMessagesPerSecond is invalid. Reason: Must be between 1 and %d, if provided.", m.Rate, maxRate)
		}
	}
	if sources, err := c.sources(ctx, source); err != nil {
		return nil, err
	} else if len(sources) == 0 {
		return nil, wire.InvalidParameterValue.With("Source queue must be configured as a Dead Letter Queue.")
	}
	err := c.changeExtras(ctx, source, queue.Settings{}, func(x *Extras) *wire.Error {
		for _, other := range x.Moves {
			if other = other.current(c.now()); other.active() {
				return wire.UnsupportedOperation.With("There is already a task running. Only one active task is allowed for a source queue arn at a given time.")
			}
		}
		x.Moves = slices.Insert(x.Moves, 0, m)
		x.Moves = x.Moves[:min(len(x.Moves), maxMoves)]
		return nil
	})
	if err != nil {
		return nil, err
	}
	c.moves.Go(func() { c.runMove(source, m) })
	return &wire.StartMessageMoveTaskResult{TaskHandle: m.handle(source)}, nil
}

// runMove moves messages until there are no more, the move is cancelled, its access key ends,
// or the node stops.
func (c *call) runMove(source string, m move) {
	ctx, cancel := context.WithCancel(c.stopping)
	defer cancel()
	defer context.AfterFunc(c.lasts, cancel)()
	type progress struct{ moved, total int64 }
	latest, ended := make(chan progress, 1), make(chan error, 1)
	go func() {
		report, err := c.queues.Redrive(ctx, source, queue.RedriveOptions{To: m.To, Rate: float64(m.Rate), Own: true, Progress: func(moved int, total int64) {
			select {
			case <-latest: // nobody has read the one before
			default:
			}
			latest <- progress{int64(moved), total}
		}})
		if err == nil && report.Blocked > 0 {
			err = fmt.Errorf("%d messages stay: their queue is unique, and another group is not done with them",
				report.Blocked)
		}
		if err == nil && report.Orphaned > 0 {
			err = fmt.Errorf("%d messages stay: the group that gave them up no longer exists", report.Orphaned)
		}
		ended <- err
	}()
	ticker := time.NewTicker(moveReport)
	defer ticker.Stop()
	for m.active() {
		select {
		case err := <-ended:
			switch {
			case m.Status == moveCancelling:
				m.Status = moveCancelled
			case err != nil && c.lasts.Err() != nil:
				m.Status, m.Failures = moveFailed, "The access key that started the task does not exist any more."
			case err != nil:
				m.Status, m.Failures = moveFailed, err.Error()
			default:
				m.Status = moveCompleted
			}
		case <-ticker.C:
		}
		select {
		case p := <-latest:
			m.Moved, m.Total = p.moved, p.total
		default:
		}
		if c.reportMove(source, &m); m.Status == moveCancelling {
			cancel()
		}
	}
}

// reportMove saves the state of a move, and notices that a client has cancelled it.
func (c *call) reportMove(source string, m *move) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.stopping), moveReport)
	defer cancel()
	m.Updated = c.now().UnixMilli()
	err := c.changeExtras(ctx, source, queue.Settings{}, func(x *Extras) *wire.Error {
		i := slices.IndexFunc(x.Moves, func(other move) bool { return other.ID == m.ID })
		if i < 0 {
			return noQueue(source) // it was deleted and created again
		}
		if x.Moves[i].Status == moveCancelling && m.active() {
			m.Status = moveCancelling
		}
		x.Moves[i] = *m
		return nil
	})
	if err != nil {
		c.config.Logger.Warn("cannot save the state of a message move task", "queue", source, "err", err)
	}
}

func (c *call) cancelMove(ctx context.Context, r *wire.CancelMessageMoveTaskRequest) (any, error) {
	unknown := wire.ResourceNotFoundException.With("The task does not exist, or does not run any more.")
	text, err := base64.RawURLEncoding.DecodeString(r.TaskHandle)
	id, source, ok := strings.Cut(string(text), "/")
	if _, exists := c.topic(ctx, source); err != nil || !ok || !exists {
		return nil, unknown
	}
	result := &wire.CancelMessageMoveTaskResult{}
	err = c.changeExtras(ctx, source, queue.Settings{}, func(x *Extras) *wire.Error {
		for i := range x.Moves {
			if now := x.Moves[i].current(c.now()); now.ID == id && now.active() {
				x.Moves[i].Status, result.ApproximateNumberOfMessagesMoved = moveCancelling, now.Moved
				return nil
			}
		}
		return unknown
	})
	return result, err
}

func (c *call) listMoves(ctx context.Context, r *wire.ListMessageMoveTasksRequest) (any, error) {
	source, t, refused := c.sourceOf(ctx, r.SourceArn)
	if refused != nil {
		return nil, refused
	}
	most := 1
	if r.MaxResults != nil {
		if most = *r.MaxResults; most < 1 || most > maxMoves {
			return nil, wire.InvalidParameterValue.With("Value %d for parameter MaxResults is invalid. Reason: Must be between 1 and %d, if provided.", most, maxMoves)
		}
	}
	if _, err := c.queues.Settings(ctx, source); err != nil { // checks the caller's rights
		return nil, err
	}
	result := &wire.ListMessageMoveTasksResult{}
	for _, m := range t.extras.Moves[:min(most, len(t.extras.Moves))] {
		m = m.current(c.now())
		entry := wire.ListMessageMoveTasksResultEntry{
			Status: m.Status, SourceArn: arnPrefix + source, ApproximateNumberOfMessagesMoved: m.Moved,
			ApproximateNumberOfMessagesToMove: &m.Total, FailureReason: m.Failures, StartedTimestamp: m.Started,
		}
		if m.active() {
			entry.TaskHandle = m.handle(source)
		}
		if m.To != "" {
			entry.DestinationArn = arnPrefix + m.To
		}
		if m.Rate > 0 {
			entry.MaxNumberOfMessagesPerSecond = &m.Rate
		}
		result.Results = append(result.Results, entry)
	}
	return result, nil
}

// sources returns the queues whose dead letters go to this one, sorted.
func (c *call) sources(ctx context.Context, name string) ([]string, error) {
	all, err := c.queues.List(ctx)
	var sources []string
	for _, q := range all {
		if slices.Contains(q.DeadLetters, name) {
			sources = append(sources, q.Name)
		}
	}
	return sources, err
}

func (c *call) listSources(ctx context.Context, r *wire.ListDeadLetterSourceQueuesRequest) (any, error) {
	name := queueName(r.QueueUrl)
	if _, ok := c.topic(ctx, name); !ok {
		return nil, noQueue(name)
	}
	sources, err := c.sources(ctx, name)
	if err != nil {
		return nil, err
	}
	urls, next, err := c.page(sources, r.NextToken, r.MaxResults)
	return &wire.ListDeadLetterSourceQueuesResult{QueueUrls: urls, NextToken: next}, err
}
