package management

import (
	"balsa/server/internal/queuestate"
	"balsa/server/peer"
)

// A node of release 0.5 asks all nodes for the lengths of queues, in its census. It cannot read the last
// fields of a report, so only later nodes get them.

// wantsExtended stands among the topics of a question if the caller reads the whole report. Release 0.5
// ignores it, because no topic has this name.
const wantsExtended = ""

func depthFields(f *peer.Fields, all *[]queuestate.OldDepth) {
	peer.List(f, all, 21, func(d *queuestate.OldDepth) {
		peer.ID(f, &d.Topic)
		peer.Int(f, &d.Partition)
		peer.Int(f, &d.Epoch)
		peer.Int(f, &d.Start)
		peer.Int(f, &d.End)
		peer.List(f, &d.Groups, 3, func(g *queuestate.OldGroup) {
			f.Str(&g.Name)
			peer.Int(f, &g.Ready)
			peer.Int(f, &g.InFlight)
		})
	})
}
