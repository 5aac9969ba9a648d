package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// policy is a policy or an operator policy.
type policy struct {
	named

	Pattern    string
	ApplyTo    string `json:"apply-to"`
	Priority   int64
	Definition Arguments

	operator bool
}

// addPolicy fails if a policy is malformed: one of a lower priority would take its place, and might
// delete messages.
func (p *planner) addPolicy(one *policy) error {
	entry := &routing.Policy{
		Name: one.name(), Operator: one.operator, Pattern: one.Pattern,
		ApplyTo: cmp.Or(one.ApplyTo, "all"), Priority: one.Priority, Definition: amqp.Table(one.Definition),
	}
	if err := entry.Check(); err != nil {
		return errors.New(err.Text)
	}
	if err := wire.Decode(wire.Append(nil, entry), new(routing.Policy)); err != nil {
		return fmt.Errorf("%s: %w", entry, err)
	}
	p.policies = append(p.policies, entry)
	if ignored := routing.IgnoredIn(entry); len(ignored.Missed)+len(ignored.Harmless) > 0 {
		p.leaveOut("%s of %s", strings.Join(slices.Concat(ignored.Missed, ignored.Harmless), ", "), entry)
	}
	return nil
}

// rank stands for the policies that can outrank each other.
type rank struct {
	vhost    string
	operator bool
}

// storePolicies stores the policies one by one, from the highest priority down, so that no queue ever
// has a policy that another one outranks. It stops for a virtual host whose policy is refused, and
// returns all policies of such hosts.
func (p *Plan) storePolicies(
	ctx context.Context, v *review, decide decider, r *Result,
) (refused routing.Topology, _ error) {
	stopped, missing := map[string]bool{}, map[rank]*routing.Policy{}
	for _, policy := range p.policies {
		if stopped[policy.Name.VHost] {
			continue
		}
		op, among := routing.Operation{Verb: routing.Declare, Entry: policy}, rank{policy.Name.VHost, policy.Operator}
		c, reason := v.check(ctx, op)
		if higher := missing[among]; higher != nil && !v.has(policy) {
			reason = amqp.Errorf(amqp.PreconditionFailed, "it could take the place of '%s', which is refused",
				higher.Name.Name)
		}
		if reason != nil {
			if r.fail(policy, reason); missing[among] == nil && !v.covers(policy) {
				missing[among] = policy
			}
			continue
		}
		results, err := decide(ctx, routing.Operations{op})
		if err != nil {
			return refused, err
		}
		if reason = results[0]; reason == nil {
			v.done(c, r)
			r.Policies++
			continue
		}
		stopped[policy.Name.VHost] = true
		if reason.Code != amqp.AccessRefused {
			r.fail(policy, reason)
		} else if policy.Operator {
			r.LeftOut = append(r.LeftOut, fmt.Sprintf("the operator policies of vhost '%s': %s",
				policy.Name.VHost, reason.Text))
		} else {
			r.Notes = append(r.Notes, fmt.Sprintf("the policies of vhost '%s' do not reach queues and exchanges "+
				"that are declared later: %s", policy.Name.VHost, reason.Text))
		}
	}
	for _, policy := range p.policies {
		if stopped[policy.Name.VHost] {
			refused = refused.Apply(routing.Change{Entry: policy})
		}
	}
	return refused, nil
}

// storeDefaults stores the default queue types that differ from the cluster's.
func (p *Plan) storeDefaults(ctx context.Context, before routing.State, decide decider, r *Result) error {
	for _, op := range p.hosts {
		if before.Has(op.Entry) == (op.Verb == routing.Declare) {
			continue
		}
		results, err := decide(ctx, routing.Operations{op})
		if err != nil {
			return err
		}
		switch reason := results[0]; {
		case reason == nil && op.Verb == routing.Delete:
			r.Changed = append(r.Changed, fmt.Sprintf("%s was quorum, and becomes classic", op.Entry))
		case reason == nil:
		case reason.Code == amqp.AccessRefused:
			r.Notes = append(r.Notes, fmt.Sprintf("%s does not hold for later queues, so those without "+
				"x-queue-type miss the policies for quorum queues: %s", op.Entry, reason.Text))
		default:
			r.fail(op.Entry, reason)
		}
	}
	return nil
}

// policyOrder puts ordinary policies first, and of each kind the one that outranks the others.
func policyOrder(a, b *routing.Policy) int {
	if a.Operator != b.Operator {
		if a.Operator {
			return 1
		}
		return -1
	}
	return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name.Name, b.Name.Name))
}
