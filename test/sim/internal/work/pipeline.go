package work

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// pipeline is a topic that a group copies to another, exactly once.
type pipeline struct{ topic }

func (p *pipeline) output() string { return plan.CopyOf(p.Topic) }

func (p *pipeline) Create(c *Client) error {
	return errors.Join(p.createTopic(c, p.Topic), p.createTopic(c, p.output()))
}

func (p *pipeline) Start() {
	p.writers(1, "producer", produce)
	p.readers(p.crowd(2), "copier", func(c *Client) {
		for c.Ctx.Err() == nil {
			session := must(kgo.NewGroupTransactSession(c.options(append(c.groupOptions(), c.transactionOptions()...)...)...))
			for c.sleep(c.Pace) && p.copy(c, session) == nil {
			}
			session.Close()
		}
	})
	p.readers(1, "reader", reader(p.output()))
	p.startRereader(p.output())
}

// copy copies the records of one poll in a transaction. The key of a copy is its original's ID.
func (p *pipeline) copy(c *Client, session *kgo.GroupTransactSession) error {
	fetches := session.PollRecords(c.Ctx, 50)
	if fetches.NumRecords() == 0 {
		c.complain("poll", fetches.Err())
		return fetches.Err()
	}
	if err := session.Begin(); err != nil {
		c.complain("begin a transaction", err)
		return err
	}
	txn, b := c.newID(), c.newBurst(session.Client())
	for r := range fetches.RecordsAll() {
		e := history.Event{Op: history.Send, Topic: p.output(), ID: c.newID(), Key: history.IDOf(r.Value), Txn: txn, Partition: r.Partition, Offset: -1}
		b.send(c.recordOf(e), e)
	}
	end := history.Event{Op: history.Commit, Topic: p.output(), Txn: txn, Offset: -1}
	if b.wait() != nil || rand.IntN(10) == 0 {
		end.Op = history.Abort
	}
	call := c.begin(end)
	committed, err := session.End(c.Ctx, end.Op == history.Commit)
	return call.end(err, func(e *history.Event) {
		if !committed { // the client aborts by itself after a rebalance
			e.Op = history.Abort
		}
	})
}

func (p *pipeline) Operate(*Client, plan.Step) bool { return false }

func (p *pipeline) Finish(c *Client) error {
	return inOrder(
		func() error { return p.seal(c, p.Topic) },
		func() error { return p.readAll(c, p.Topic) },
		func() error { return c.Await("the copiers do not get to the end of "+p.Topic, p.copied) },
		func() error { return p.seal(c, p.output()) },
		func() error { return p.readAll(c, p.output()) },
	)
}

// copied succeeds when the reader has seen the copies of the input's last records.
func (p *pipeline) copied(context.Context) error {
	last := map[string]bool{}
	for _, e := range p.History.Events(func(e *history.Event) bool { return e.Topic == p.Topic && e.Key == lastKey }) {
		last[e.ID] = true
	}
	for _, e := range p.History.Events(func(e *history.Event) bool { return e.Topic == p.output() && e.Op == history.Read && last[e.Key] }) {
		delete(last, e.Key)
	}
	if len(last) > 0 {
		return errors.New("copies of the last records are missing")
	}
	return nil
}

func (p *pipeline) Check(r *check.Report) {
	input, output := p.History.Of(p.Topic), p.History.Of(p.output())
	check.Stream{}.Check(input, r)
	check.Stream{}.Check(output, r)
	if !p.Has(plan.Strict) {
		check.Copied(input, output, r)
		return
	}
	check.CopiedInOrder(input, slices.DeleteFunc(output, func(e *history.Event) bool { return e.Key == lastKey }), r)
}
