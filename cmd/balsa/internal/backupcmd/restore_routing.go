package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/routing"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

// A topic's declaration and bindings need the topic, so they come after it. A repeated command adds
// those that an interrupted one has left out.

// nameIn returns the name by which the clients of a virtual host reach the new topic.
func (r *topicRestore) nameIn(w *wanted, old routing.Name) (_ routing.Name, ok bool) {
	for _, name := range []string{old.Name, r.Rename, strings.TrimPrefix(w.name, old.TopicPrefix())} {
		if n := old.Sibling(name); n.Topic() == w.name {
			return n, true
		}
	}
	return old, false
}

// declaration returns the declaration of the new topic, or nil.
func (r *topicRestore) declaration(w *wanted) *routing.Queue {
	old := w.image.Routing.Queue(w.old.Name)
	if old == nil {
		return nil
	}
	name, ok := r.nameIn(w, old.Name)
	if !ok {
		return nil
	}
	q := *old
	q.Name = name
	q.Owner = routing.Owner{Deleted: !routing.LinkedByPolicy(old) && r.hasLapsed(w, old)}
	return &q
}

// hasLapsed reports whether the owner of a route has lost its rights. The caller becomes the owner,
// and must not lend that user its own.
func (r *topicRestore) hasLapsed(w *wanted, entry routing.Entry) bool {
	link, ok := routing.LinkOf(entry)
	return ok && w.image.LinkOwner(r.latest, link).Lapsed
}

func (w *wanted) hasRouting() bool {
	return w.image.Routing.Queue(w.old.Name) != nil || len(slices.Collect(w.image.Routing.BindingsTo(w.old.Name))) > 0
}

func (r *topicRestore) topology(ctx context.Context) (routing.Topology, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	return routing.Describe(ctx, r.operated.Client.Request)
}

func (r *topicRestore) alterTopology(ctx context.Context, ops ...routing.Operation) (routing.Results, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	return r.operated.AlterTopology(ctx, ops...)
}

// isUnfinished reports whether the same restore has created the existing topic, which still lacks its
// declaration or a binding.
func (r *topicRestore) isUnfinished(ctx context.Context, w *wanted) bool {
	if !w.hasRouting() {
		return false
	}
	present, err := r.topology(ctx)
	if err != nil {
		return false
	}
	lacks := r.declaration(w) != nil && present.Queue(w.name) == nil
	for b := range w.image.Routing.BindingsTo(w.old.Name) {
		lacks = lacks || w.name == w.old.Name && !present.Has(b)
	}
	earlier := r.restoreOrder(w)
	earlier.Point -= backup.Period.Milliseconds() // see read
	return lacks && (r.hasOrder(ctx, w.name, r.restoreOrder(w)) || r.hasOrder(ctx, w.name, earlier))
}

// hasOrder reports whether a topic was created with an order. Clients cannot read it, but the brokers
// refuse to set another one.
func (r *topicRestore) hasOrder(ctx context.Context, topic string, order metadata.RestoreOrder) bool {
	change := map[string]string{metadata.ConfigRestore: order.String()}
	return r.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, topic, change, true) == nil
}

// declareEarly lets programs declare the queue while the nodes fill it. restoreRouting repeats it, and
// reports errors. A queue with x-expires waits, because its time would run.
func (r *topicRestore) declareEarly(ctx context.Context, w *wanted) {
	if q := r.declaration(w); q != nil && q.Expires() == 0 {
		_, _ = r.alterTopology(ctx, routing.Operation{Verb: routing.Restore, Entry: q})
	}
}

// restoreRouting gives a filled topic its declaration and its bindings. An earlier binding would
// hold up the publishers of its exchange.
func (r *topicRestore) restoreRouting(ctx context.Context, w *wanted) error {
	if !w.hasRouting() {
		return nil
	}
	present, err := r.topology(ctx)
	if err == nil {
		err = r.declare(ctx, w, present)
	}
	if err == nil {
		err = r.bind(ctx, w, present)
	}
	if err != nil {
		w.warnOfRouting()
		return fmt.Errorf("restore the declaration and the bindings of %s: %w", w.name, err)
	}
	return nil
}

// warnOfRouting is for a command that ends early.
func (w *wanted) warnOfRouting() {
	if w.hasRouting() {
		w.warnf("%s may lack its declaration or bindings: the same command adds them", w.name)
	}
}

func (r *topicRestore) declare(ctx context.Context, w *wanted, present routing.Topology) error {
	q := r.declaration(w)
	if q == nil {
		if old := w.image.Routing.Queue(w.old.Name); old != nil {
			w.warnf("%s comes back without the declaration of %s, because it is outside that vhost: "+
				"with %s, --rename stays in it", w.name, old.Name.AsQueue(), safetext.Flag("--vhost", old.Name.VHost))
		}
		return nil
	}
	results, err := r.alterTopology(ctx, routing.Operation{Verb: routing.Restore, Entry: q})
	if err != nil {
		return err
	}
	if refused := results[0]; refused != nil {
		w.warnf("%s comes back without its declaration (%s): %s. When that is mended, the same command adds it",
			q.Name.AsQueue(), cmp.Or(operator.Arguments(q.Arguments), "no arguments"), refused.Text)
		return nil
	}
	fmt.Fprintf(r.std.Out, "restored the declaration of %s\n", q.Name.AsQueue())
	if exchange, _, ok := q.DeadLetterExchange(); ok && present.Exchange(exchange) == nil {
		w.warnf("the dead-letter %s of %s is missing: create it before workers reject messages",
			exchange.AsExchange(), w.name)
	}
	if q.Owner.Deleted {
		w.warnf("the dead letters of %s go nowhere until a program declares it with its own rights", w.name)
	}
	if q.Expires() > 0 {
		w.warnf("%s is deleted again if it is unused for %s", w.name, human.Words(q.Expires()))
	}
	return nil
}

// bind adds the bindings. It creates a missing exchange, because an auto-delete exchange has gone with
// its last binding.
func (r *topicRestore) bind(ctx context.Context, w *wanted, present routing.Topology) error {
	var ops []routing.Operation
	for b := range w.image.Routing.BindingsTo(w.old.Name) {
		old, now := w.image.Routing.Exchange(b.Source), present.Exchange(b.Source)
		switch {
		case w.name != w.old.Name:
			r.warnOfBinding(w, b, "it is a copy")
		case present.Has(b):
		case r.hasLapsed(w, b) || now == nil && r.hasLapsed(w, old):
			r.warnOfBinding(w, b, "its owner has lost its rights")
		case now != nil && now.Type != old.Type:
			r.warnOfBinding(w, b, fmt.Sprintf("the exchange has the type %s now, not %s", now.Type, old.Type))
		default:
			if now == nil {
				ops = append(ops, routing.Operation{Verb: routing.Declare, Entry: routing.AsDeclared(old)})
				present = present.Apply(routing.Change{Entry: old})
			}
			ops = append(ops, routing.Operation{Verb: routing.Declare, Entry: b})
		}
	}
	results, err := r.alterTopology(ctx, ops...)
	var bound int64
	for i, refused := range results {
		switch entry := ops[i].Entry.(type) {
		case *routing.Exchange:
			if refused == nil {
				fmt.Fprintf(r.std.Out, "restored %s, without its other bindings\n", entry.Name.AsExchange())
			}
		case *routing.Binding:
			if refused == nil {
				bound++
			} else {
				r.warnOfBinding(w, entry, refused.Text)
			}
		}
	}
	if bound > 0 {
		fmt.Fprintf(r.std.Out, "restored %s of %s\n", human.Plural(bound, "binding"), w.name)
	}
	return err
}

func (r *topicRestore) warnOfBinding(w *wanted, b *routing.Binding, why string) {
	remedy := ""
	if target, ok := r.nameIn(w, b.Target()); ok {
		flags := []string{safetext.Flag("--vhost", target.VHost), safetext.Flag("--queue", target.Name)}
		if b.Key != "" {
			flags = append(flags, safetext.Flag("--key", b.Key))
		}
		for i := range b.Arguments {
			flags = append(flags, safetext.Flag("--arg", operator.Arguments(b.Arguments[i:i+1])))
		}
		remedy = fmt.Sprintf(". `balsa exchange bind %s %s` adds it", strings.Join(flags, " "),
			safetext.Arguments(b.Source.Name))
	}
	w.warnf("%s comes back without its binding to %s: %s%s", w.name, b.Source.AsExchange(), why, remedy)
}
