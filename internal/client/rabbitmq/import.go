package rabbitmq

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"balsa/internal/amqp"
	"balsa/internal/client/operator"
	"balsa/internal/rules/routing"
	"balsa/internal/wire"
	"balsa/protocol/queue"
)

// Result is the outcome of an import. Its JSON is the output of `balsa import rabbitmq`.
type Result struct {
	DryRun bool `json:"dry_run"`
	// These count the definitions that the cluster has afterwards. It lacked New of them before.
	Exchanges int64 `json:"exchanges"`
	Queues    int64 `json:"queues"`
	Bindings  int64 `json:"bindings"`
	New       int64 `json:"new"`

	LeftOut []string `json:"left_out"` // because they have no counterpart
	Notes   []string `json:"notes"`
	Failed  []string `json:"failed"`
}

// batchSize is the number of operations in a request. Each may create a topic, within one timeout.
const batchSize = 32

// Import carries out the plan. A refused definition does not stop the others. After an error, the
// cluster may have some of them.
func (p *Plan) Import(ctx context.Context, c *operator.Cluster, queues *queue.Queues, dryRun bool) (*Result, error) {
	before, err := readState(ctx, c, queues)
	if err != nil {
		return nil, err
	}
	r := &Result{DryRun: dryRun, LeftOut: p.leftOut, Notes: p.notes, Failed: []string{}}
	var ops routing.Operations
	for _, e := range p.entries {
		one := routing.Operations{{Verb: routing.SetPolicy, Entry: e}}
		if err := wire.Decode(wire.Append(nil, &one), new(routing.Operations)); err != nil {
			r.fail(e, err.Error()) // it would fail its whole request
		} else {
			ops = append(ops, one...)
		}
	}
	if dryRun {
		r.count(before, ops, simulate(before, ops))
		return r, nil
	}
	for batch := range slices.Chunk(ops, batchSize) {
		results, err := send(ctx, c, queues, batch)
		if err != nil {
			return nil, fmt.Errorf("the import is incomplete, and can be repeated: %w", err)
		}
		r.count(before, batch, results)
	}
	return r, nil
}

func readState(ctx context.Context, c *operator.Cluster, queues *queue.Queues) (s routing.State, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if s.Topology, err = routing.Describe(ctx, c.Client.Request); err != nil {
		return s, err
	}
	topics, err := c.Topics(ctx)
	if err != nil {
		return s, err
	}
	kinds := map[string]routing.TopicKind{}
	for _, t := range topics {
		kinds[t.Name] = routing.StreamTopic
	}
	names, err := queues.Names(ctx)
	for _, name := range names {
		kinds[name] = routing.QueueTopic
	}
	s.Kind = func(topic string) routing.TopicKind { return kinds[topic] }
	return s, err
}

// simulate decides operations by the controller's rules.
func simulate(before routing.State, ops routing.Operations) (results routing.Results) {
	s := before
	s.Kind = func(topic string) routing.TopicKind {
		if s.Queue(topic) != nil {
			return routing.QueueTopic
		}
		return before.Kind(topic)
	}
	for _, op := range ops {
		plan, refused := s.Decide(op)
		for _, change := range plan.Changes {
			s.Topology = s.Apply(change)
		}
		results = append(results, refused)
	}
	return results
}

// send has the cluster decide operations, and subscribes the group of each queue.
func send(
	ctx context.Context, c *operator.Cluster, queues *queue.Queues, ops routing.Operations,
) (routing.Results, error) {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	results, err := c.AlterTopology(limited, ops...)
	if err != nil {
		return nil, err
	}
	var subscribing sync.WaitGroup
	for i, op := range ops {
		if q, ok := op.Entry.(*routing.Queue); ok && results[i] == nil {
			subscribing.Go(func() {
				if err := queues.Subscribe(ctx, q.Name.Topic(), q.Name.Topic()); err != nil {
					results[i] = amqp.Errorf(amqp.InternalError, "%v", err)
				}
			})
		}
	}
	subscribing.Wait()
	return results, ctx.Err()
}

func (r *Result) count(before routing.State, ops routing.Operations, results routing.Results) {
	for i, op := range ops {
		if results[i] != nil {
			r.fail(op.Entry, results[i].Text)
			continue
		}
		existed := before.Has(op.Entry)
		switch e := op.Entry.(type) {
		case *routing.Exchange:
			r.Exchanges++
		case *routing.Queue:
			r.Queues++
			existed = before.Kind(e.Name.Topic()) != routing.NoTopic
		case *routing.Binding:
			r.Bindings++
		}
		if !existed {
			r.New++
		}
	}
}

func (r *Result) fail(entry routing.Entry, reason string) {
	var subject string
	switch e := entry.(type) {
	case *routing.Exchange:
		subject = e.Name.AsExchange()
	case *routing.Queue:
		subject = e.Name.AsQueue()
	case *routing.Binding:
		subject = fmt.Sprintf("binding of '%s' to %s", e.Destination, e.Source.AsExchange())
	}
	if !strings.Contains(reason, subject) {
		reason = subject + ": " + reason
	}
	r.Failed = append(r.Failed, reason)
}
