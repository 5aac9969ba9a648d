package management

import (
	"slices"

	"balsa/internal/wire"
	"balsa/server/amqp"
	"balsa/server/stats/queuestate"
)

// A node of release 0.5 asks all nodes for the lengths of queues, in its census. It cannot read the last
// fields of a report, so only later nodes get them.

// wantsExtended stands among the topics of a question if the caller reads the whole report. Release 0.5
// ignores it, because no topic has this name.
const wantsExtended = ""

// report05 is the part of a report that depends on the caller's release.
type report05 struct {
	depths   []queuestate.OldDepth
	extended bool
}

func (a *API) answer05(q question) report05 {
	if slices.Contains(q.topics, wantsExtended) {
		return report05{extended: true}
	}
	return report05{depths: a.States.OldDepths(q.topics)}
}

// isOf05 says whether release 0.5 has reported a consumer. It tells no numbers.
func isOf05(c amqp.Consumer) bool { return c.Number == 0 }

func depthFields(f *wire.Fields, all *[]queuestate.OldDepth) {
	wire.List(f, all, 21, func(d *queuestate.OldDepth) {
		wire.ID(f, &d.Topic)
		wire.Int(f, &d.Partition)
		wire.Int(f, &d.Epoch)
		wire.Int(f, &d.Start)
		wire.Int(f, &d.End)
		wire.List(f, &d.Groups, 3, func(g *queuestate.OldGroup) {
			f.Str(&g.Name)
			wire.Int(f, &g.Ready)
			wire.Int(f, &g.InFlight)
		})
	})
}
