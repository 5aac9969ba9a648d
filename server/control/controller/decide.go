package controller

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
)

// answer decides a request on the leader.
func (c *Controller) answer(ctx context.Context, epoch log.Epoch, req inquiry) (answer, error) {
	leave, err := c.awaitOwn(ctx, req)
	if err != nil {
		return answer{}, err
	}
	a, err := c.decide(ctx, req.identity, func(img *metadata.Image) (metadata.Decision, error) {
		d, err := c.Decider.Decide(img, req.by, req.Request)
		if err != nil {
			return d, &refused{err}
		}
		return c.once(img, req, d)
	})
	leave()
	if err == nil && !a.written && c.Confirm != nil {
		// A successor may have changed the image, so that the request has work to do after all.
		err = c.Confirm(ctx, epoch)
	}
	return a, err
}

// awaitOwn returns when no other request of the same user waits for Controller.deciding or holds
// it. So a request waits for at most one of each other user. Call leave when it is decided. The
// error is ctx's.
//
// Requests that only brokers send wait for no client here, not even for anonymous ones.
func (c *Controller) awaitOwn(ctx context.Context, req inquiry) (leave func(), err error) {
	switch kmsg.Key(req.Key()) {
	case kmsg.AllocateProducerIDs, kmsg.BrokerRegistration, kmsg.AlterPartition:
		return func() {}, nil
	}
	return c.users.Enter(ctx, req.by, 1)
}

// decide makes a decision from the current image and replicates it. It returns when the decision is
// applied here. Decisions are made one at a time, so each sees the changes of the previous one.
func (c *Controller) decide(
	ctx context.Context, request identity, decide func(*metadata.Image) (metadata.Decision, error),
) (answer, error) {
	select {
	case c.deciding <- struct{}{}:
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
	defer func() { <-c.deciding }()
	for {
		img := c.Machine.Image()
		d, err := decide(img)
		if err != nil {
			return answer{}, err
		}
		if len(d.Records) == 0 {
			return answer{response: d.Response, version: img.Version}, nil
		}
		a, applied, err := c.replicate(ctx, img.Version, request.nonce(c.Nonce()), d)
		if applied {
			c.logDeletions(img, d.Records)
		}
		if err != nil || applied {
			return a, err
		}
		// Another entry was applied first: one of an earlier leader, or one of this node whose
		// caller had given up. Decide again, from the new image.
	}
}

// logDeletions logs the topics of img that records have deleted. Exclusive and auto-delete queues come and
// go with their clients, so their end is routine.
func (c *Controller) logDeletions(img *metadata.Image, records []metadata.Record) {
	for _, r := range records {
		deleted, ok := r.(metadata.TopicDeleted)
		t := img.TopicByID(deleted.ID)
		if !ok || t == nil {
			continue
		}
		if q := img.Routing.Queue(t.Name); q == nil || !q.IsExclusive() && !q.AutoDelete {
			c.Logger.Info("topic deleted", "topic", t.Name, "id", t.ID.String(), "partitions", len(t.Partitions))
		}
	}
}

// replicate proposes a decision that was made from the image with the version base.
func (c *Controller) replicate(
	ctx context.Context, base, nonce uint64, d metadata.Decision,
) (a answer, applied bool, err error) {
	outcome := c.Machine.Expect(nonce)
	u := &unknownOutcome{nonce: nonce, outcome: outcome, answer: answer{response: d.Response}}
	err = c.Propose(ctx, metadata.Entry{Base: base, Nonce: nonce, Records: d.Records}.Encode())
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		c.Machine.Forget(nonce) // it was certainly not written
		return answer{}, false, fmt.Errorf("propose metadata entry: %w", err)
	case err != nil:
		u.cause = fmt.Errorf("propose metadata entry: %w", err)
		return answer{}, false, u
	}
	select {
	case o := <-outcome:
		return answer{response: d.Response, version: o.Version, written: true}, o.Applied, nil
	case <-ctx.Done():
		u.cause = ctx.Err()
		return answer{}, false, u
	}
}
