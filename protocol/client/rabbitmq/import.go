package rabbitmq

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"balsa/internal/human"
	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// Result is the outcome of an import. Its JSON is the output of `balsa import rabbitmq`.
type Result struct {
	DryRun bool `json:"dry_run"`
	// These count the definitions that the cluster has afterwards. It lacked New of them before.
	Exchanges int64 `json:"exchanges"`
	Queues    int64 `json:"queues"`
	Bindings  int64 `json:"bindings"`
	New       int64 `json:"new"`
	Policies  int64 `json:"policies"` // that were stored

	LeftOut []string `json:"left_out"` // because they have no counterpart
	Notes   []string `json:"notes"`
	Failed  []string `json:"failed"`
	Changed []string `json:"changed,omitempty"` // in definitions that the cluster had before
	// MayPass is one of Failed whose cause may pass, or empty.
	MayPass string `json:"-"`

	added []string // the first of New
}

// batchSize is the number of operations in a request. Each may create a topic, within one timeout.
const batchSize = 32

// Import carries out the plan. A refused definition does not stop the others. After an error, the
// cluster may have some of them.
func (p *Plan) Import(ctx context.Context, c *operator.Cluster, queues *queue.Queues, dryRun bool) (*Result, error) {
	before, err := c.RoutingState(ctx, queues)
	if err != nil {
		return nil, err
	}
	for i, e := range p.entries {
		p.entries[i] = before.ResolveEntry(e)
	}
	r := &Result{DryRun: dryRun, LeftOut: slices.Clone(p.leftOut), Notes: slices.Clone(p.notes), Failed: []string{}}
	decide := func(ctx context.Context, ops routing.Operations) (routing.Results, error) {
		return send(ctx, c, queues, ops)
	}
	if dryRun {
		decide = simulation(before)
	}
	if err := p.carryOut(ctx, &review{before, lengthsIn(c, queues)}, decide, r); err != nil {
		return nil, fmt.Errorf("the import is incomplete, and can be repeated: %w", err)
	}
	return r, nil
}

// decider has a cluster, or its simulation, decide operations.
type decider func(context.Context, routing.Operations) (routing.Results, error)

func (p *Plan) carryOut(ctx context.Context, v *review, decide decider, r *Result) error {
	before := v.State
	if err := p.storeDefaults(ctx, before, decide, r); err != nil {
		return err
	}
	refused, err := p.storePolicies(ctx, v, decide, r)
	if err != nil {
		return err
	}
	var ops routing.Operations
	changes := map[routing.Entry]string{}
	for _, e := range p.withBothEnds(before, r) {
		// An entry keeps the arguments of a policy that the cluster has refused for itself.
		fixed, reason := (&routing.State{Topology: refused}).WithPolicies(e)
		one := routing.Operations{{Verb: routing.SetPolicy, Entry: routing.WithoutApplied(fixed)}}
		if reason != nil {
			r.fail(e, reason)
		} else if err := wire.Decode(wire.Append(nil, &one), new(routing.Operations)); err != nil {
			r.fail(e, amqp.Errorf(amqp.SyntaxError, "%v", err)) // it would fail its whole request
		} else if c, reason := v.check(ctx, one[0]); reason != nil {
			r.fail(e, reason)
		} else {
			ops, changes[one[0].Entry] = append(ops, one...), c.text
		}
	}
	for batch := range slices.Chunk(ops, batchSize) {
		results, err := decide(ctx, batch)
		if err != nil {
			return err
		}
		r.count(before, batch, results)
		for i, op := range batch {
			if results[i] == nil && changes[op.Entry] != "" {
				r.Changed = append(r.Changed, changes[op.Entry])
			}
		}
	}
	r.noteAdded()
	return nil
}

// withBothEnds returns the entries without the bindings whose end neither the file nor the cluster has.
// RabbitMQ exports no exclusive queue, and rabbitmqctl no internal exchange, but their bindings.
func (p *Plan) withBothEnds(before routing.State, r *Result) (kept []routing.Entry) {
	queues, exchanges := map[routing.Name]bool{}, map[routing.Name]bool{}
	lacksExchange := func(n routing.Name) bool {
		if !p.exported || exchanges[n] || before.Exchange(n) != nil {
			return false
		}
		text := n.AsExchange() + " with its bindings: the file lacks it, as rabbitmqctl omits internal exchanges; " +
			"export with the management UI"
		if !slices.Contains(r.LeftOut, text) {
			r.LeftOut = append(r.LeftOut, text)
		}
		return true
	}
	var loose []routing.Name
	for _, entry := range p.entries {
		switch e := entry.(type) {
		case *routing.Queue:
			queues[e.Name] = true
		case *routing.Exchange:
			exchanges[e.Name] = true
		case *routing.Binding:
			if !e.ToExchange && !queues[e.Target()] && before.Reach(e.Target(), routing.Holder{}) != nil {
				loose = append(loose, e.Target())
				continue
			}
			if lacksExchange(e.Source) || e.ToExchange && lacksExchange(e.Target()) {
				continue
			}
		}
		kept = append(kept, entry)
	}
	if len(loose) > 0 {
		r.LeftOut = append(r.LeftOut, fmt.Sprintf("%s of queues that the file lacks, such as %s: RabbitMQ exports "+
			"no exclusive queues", human.Plural(int64(len(loose)), "binding"), loose[0].AsQueue()))
	}
	return kept
}

// simulation decides operations by the controller's rules.
func simulation(before routing.State) decider {
	s := before
	s.Kind = func(topic string) routing.TopicKind {
		if s.Queue(topic).IsStream() {
			return routing.StreamTopic
		} else if s.Queue(topic) != nil {
			return routing.QueueTopic
		}
		return before.Kind(topic)
	}
	return func(_ context.Context, ops routing.Operations) (results routing.Results, _ error) {
		for _, op := range ops {
			plan, refused := s.Decide(op)
			if results = append(results, refused); refused != nil {
				continue
			}
			for _, change := range plan.Changes {
				s.Topology = s.Apply(change)
			}
		}
		return results, nil
	}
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
		if q, ok := op.Entry.(*routing.Queue); ok && results[i] == nil && !q.IsStream() {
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
			r.fail(op.Entry, results[i])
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
			if r.New++; r.New <= maxNamed {
				r.added = append(r.added, subjectOf(op.Entry))
			}
		}
	}
}

func subjectOf(entry routing.Entry) string {
	switch e := entry.(type) {
	case *routing.Exchange:
		return e.Name.AsExchange()
	case *routing.Queue:
		return e.Name.AsQueue()
	case *routing.Binding:
		return fmt.Sprintf("binding of '%s' to %s", e.Destination, e.Source.AsExchange())
	}
	return fmt.Sprint(entry)
}

func (r *Result) fail(entry routing.Entry, err *amqp.Error) {
	subject, reason := subjectOf(entry), err.Text
	if !strings.Contains(reason, subject) {
		reason = subject + ": " + reason
	}
	r.Failed = append(r.Failed, reason)
	if err.Code == amqp.InternalError || kafkaerr.TooFewBrokers.In(err.Text) {
		r.MayPass = reason
	}
}
