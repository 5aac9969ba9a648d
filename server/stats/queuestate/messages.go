package queuestate

import (
	"balsa/internal/wire"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/flow"
)

const service peer.Service[request, answers] = peer.QueueStates

// request has the questions for one leader.
type request struct {
	questions []question
	use       bool // also tell how long each partition was idle
	confirm   bool // a majority must confirm each leadership
}

// question asks for one group of a partition.
type question struct {
	metadata.TopicPartition

	group    string
	orOthers bool // if the partition lacks that group, tell all that it has
}

// answer is the answer to a question.
type answer struct {
	known     bool // otherwise no leader has answered, and the other fields have no meaning
	stored    int64
	published routing.Count
	idle      flow.Idle
	groups    []group

	leader raft.NodeID // the node that asks sets it
}

type group struct {
	name   string
	length Length
	counts flow.Counts
}

// answers has the order of the questions.
type answers []answer

// Fields implements wire.Message.
func (r *request) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool(&r.use)
	f.Bool(&r.confirm)
	wire.List(f, &r.questions, 19, func(q *question) {
		wire.ID(f, &q.Topic)
		wire.Int(f, &q.Partition)
		f.Str(&q.group)
		f.Bool(&q.orOthers)
	})
}

// Fields implements wire.Message.
func (all *answers) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]answer)(all), 6, func(a *answer) {
		f.Bool(&a.known)
		wire.Int(f, &a.stored)
		a.published.Fields(f)
		wire.Int(f, &a.idle.All)
		wire.Int(f, &a.idle.Pollers)
		wire.List(f, &a.groups, 17, func(g *group) {
			f.Str(&g.name)
			l := &g.length
			for _, n := range []*int64{&l.Ready, &l.InFlight, &l.Delayed, &l.DeadLettering} {
				wire.Int(f, n)
			}
			for k := range g.counts {
				g.counts[k].Fields(f)
			}
		})
	})
}
