package rabbitmq

import (
	"bytes"
	"context"
	"fmt"

	"balsa/internal/human"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// An import runs again at each start of a node, long after somebody wrote its file. So it names what it
// changes in the existing definitions, and refuses a change that could discard messages.

// lengths returns the number of unfinished messages of queues, by topic. An unknown one is left out.
type lengths func(ctx context.Context, topics []string) map[string]int64

func lengthsIn(c *operator.Cluster, queues *queue.Queues) lengths {
	return func(ctx context.Context, topics []string) map[string]int64 {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		all, _ := queues.Stats(ctx, topics...) // after an error, all are unknown
		longest := map[string]int64{}
		for _, s := range all {
			longest[s.Queue] = max(longest[s.Queue], s.Waiting+s.InFlight+s.Delayed)
		}
		for _, s := range all {
			if min(s.Waiting, s.InFlight, s.Delayed) < 0 {
				delete(longest, s.Queue)
			}
		}
		return longest
	}
}

// review follows the effect of an import on the definitions that the cluster had before.
type review struct {
	routing.State

	lengths lengths
}

// change is the effect of one operation.
type change struct {
	text  string // empty: the existing definitions stay as they are
	after routing.Topology
}

// check returns the effect of an operation, or the reason not to send it.
func (v *review) check(ctx context.Context, op routing.Operation) (change, *amqp.Error) {
	c := change{after: v.Topology}
	p, isPolicy := op.Entry.(*routing.Policy)
	var old *routing.Policy
	if isPolicy {
		old = v.Policy(p.Name, p.Operator)
	}
	if isPolicy && v.has(p) || !isPolicy && !v.Has(op.Entry) {
		return c, nil
	}
	plan, refused := v.Decide(op)
	if refused != nil || plan.Empty() { // the cluster has the last word
		return c, nil
	}
	switch c.after = plan.After; {
	case old != nil:
		c.text = fmt.Sprintf("%s had %s, and gets %s", p, describePolicy(old), describePolicy(p))
	case isPolicy && len(plan.Changes) > 1:
		c.text = fmt.Sprintf("%s is added, and applies to existing queues or exchanges", p)
	case !isPolicy:
		was, is := v.PolicyOf(op.Entry), plan.After.PolicyOf(op.Entry)
		if !bytes.Equal(was.Sorted().Encode(), is.Sorted().Encode()) {
			c.text = fmt.Sprintf("%s had the imported settings [%s], and gets [%s]",
				subjectOf(op.Entry), operator.Arguments(was), operator.Arguments(is))
		}
	}
	return c, v.refuseDiscards(ctx, plan)
}

// has says whether the cluster has a policy just as the file has.
func (v *review) has(p *routing.Policy) bool {
	old := v.Policy(p.Name, p.Operator)
	return old != nil && describePolicy(old) == describePolicy(p)
}

// covers says whether the cluster's form of a policy keeps lower ones from the same names as the file's.
func (v *review) covers(p *routing.Policy) bool {
	old := v.Policy(p.Name, p.Operator)
	return old != nil && old.Pattern == p.Pattern && old.ApplyTo == p.ApplyTo && old.Priority == p.Priority
}

func describePolicy(p *routing.Policy) string {
	return fmt.Sprintf("[%s] for %s that match %q, with priority %d",
		operator.Arguments(p.Definition), p.ApplyTo, p.Pattern, p.Priority)
}

// refuseDiscards refuses a plan unless all queues whose limits it lowers are known to be within them.
func (v *review) refuseDiscards(ctx context.Context, plan routing.Plan) *amqp.Error {
	const remedy = "so it stays as it is: correct the file, or change the policy with `balsa policy set`"
	var topics []string
	for _, q := range plan.Governed {
		if _, lowers := v.Discards(plan.After, q.Name.Topic()); lowers && q.IsStream() {
			return amqp.Errorf(amqp.PreconditionFailed, "the file lowers the retention of %s, %s",
				q.Name.AsQueue(), remedy)
		} else if lowers {
			topics = append(topics, q.Name.Topic())
		}
	}
	if len(topics) == 0 {
		return nil
	}
	known := v.lengths(ctx, topics)
	for _, topic := range topics {
		spared, _ := v.Discards(plan.After, topic)
		if n, ok := known[topic]; !ok {
			return amqp.Errorf(amqp.InternalError, "the file lowers a limit of %s, whose length is unknown",
				v.Queue(topic).Name.AsQueue())
		} else if n > spared {
			return amqp.Errorf(amqp.PreconditionFailed, "the file lowers a limit of %s, which has %s and could lose "+
				"some, %s", v.Queue(topic).Name.AsQueue(), human.Plural(n, "message"), remedy)
		}
	}
	return nil
}

// done notes a change that the cluster has made.
func (v *review) done(c change, r *Result) {
	if v.Topology = c.after; c.text != "" {
		r.Changed = append(r.Changed, c.text)
	}
}

// maxNamed bounds the new definitions that a repeated import names.
const maxNamed = 20

// noteAdded names the definitions that a repeated import has added. Somebody may have deleted them
// on purpose.
func (r *Result) noteAdded() {
	if r.New == r.Exchanges+r.Queues+r.Bindings {
		return
	}
	for _, subject := range r.added {
		r.Changed = append(r.Changed, subject+" was missing, and is added")
	}
	if more := r.New - int64(len(r.added)); more > 0 {
		r.Changed = append(r.Changed, human.Plural(more, "further definition")+" added")
	}
}
