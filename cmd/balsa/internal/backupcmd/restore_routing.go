package backupcmd

import (
	"cmp"
	"slices"

	"balsa/internal/client/operator"
	"balsa/internal/rules/routing"
)

// warnOfRouting names the declaration and the bindings of a topic, which a restore into a running
// cluster does not bring back.
func (w *wanted) warnOfRouting() {
	if q := w.image.Routing.Queue(w.old.Name); q != nil {
		arguments := slices.Concat(q.Arguments.Without(routing.ArgQueueType), q.Policy)
		w.warnf("%s comes back without the declaration of %s (%s), so AMQP clients cannot declare it with arguments",
			w.name, q.Name.AsQueue(), cmp.Or(operator.Arguments(arguments), "no arguments"))
	}
	for b := range w.image.Routing.BindingsTo(w.old.Name) {
		w.warnf("%s comes back without its binding to %s (key '%s', %s): `balsa exchange bind` adds it",
			w.name, b.Source.AsExchange(), b.Key, cmp.Or(operator.Arguments(b.Arguments), "no arguments"))
	}
}
