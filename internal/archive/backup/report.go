package backup

import (
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/cluster"
)

// Report is one node's proof that the backup is whole. A group's backup is whole at each of the
// Rounds from its Since on: a restore to that time has every record that was acknowledged before.
// All times are in ms since 1970. A Report never changes.
type Report struct {
	Archive uint64 // Config.Archive
	// SuspectUpTo is the time of Writer.Suspect that the proof allows for.
	SuspectUpTo int64
	Rounds      []int64 // the latest cuts, oldest first
	Groups      []GroupProof
	// LacksSegments says that a group has lost records for good, so earlier points are not whole either.
	LacksSegments bool

	// MetadataSince and Topics are the controller's proof for the metadata. It includes the audit.
	MetadataSince int64 // 0: there is none
	Topics        []TopicProof
}

// GroupProof is a group that the node leads.
type GroupProof struct {
	ID    raft.GroupID
	Since int64
}

// TopicProof is a topic in the metadata of the rounds from Since on.
type TopicProof struct {
	ID         cluster.TopicID
	Partitions int32
	Since      int64
}

// Fields implements wire.Message.
func (r *Report) Fields(f *wire.Fields) {
	wire.Uint(f, &r.Archive)
	wire.Int(f, &r.SuspectUpTo)
	wire.ListOrNil(f, &r.Rounds, 1, func(at *int64) { wire.Int(f, at) })
	wire.ListOrNil(f, &r.Groups, leastGroup, func(g *GroupProof) {
		groupFields(f, &g.ID)
		wire.Int(f, &g.Since)
	})
	f.Bool(&r.LacksSegments)
	wire.Int(f, &r.MetadataSince)
	wire.ListOrNil(f, &r.Topics, leastGroup, func(t *TopicProof) {
		wire.ID(f, &t.ID)
		wire.Int(f, &t.Partitions)
		wire.Int(f, &t.Since)
	})
}

// Confirm returns the latest round at which the reports together prove the metadata and every
// partition of every topic, or 0. lacking are the groups that no report proves at all. The reports
// must agree in Archive and SuspectUpTo.
func Confirm(reports []*Report) (point int64, lacking []raft.GroupID) {
	type proof struct {
		rounds []int64
		since  int64
	}
	proofs := map[raft.GroupID][]proof{} // two nodes have one after an election
	for _, r := range reports {
		for _, g := range r.Groups {
			proofs[g.ID] = append(proofs[g.ID], proof{r.Rounds, g.Since})
		}
	}
	for _, controller := range reports {
		rounds := slices.DeleteFunc(slices.Clone(controller.Rounds), func(at int64) bool {
			return controller.MetadataSince == 0 || at < controller.MetadataSince
		})
		for _, t := range controller.Topics {
			for n := range t.Partitions {
				id := raft.GroupID{Topic: t.ID, Partition: n}
				if len(proofs[id]) == 0 {
					lacking = append(lacking, id)
				}
				rounds = slices.DeleteFunc(rounds, func(at int64) bool {
					proves := func(p proof) bool { return at >= p.since && slices.Contains(p.rounds, at) }
					return at >= t.Since && !slices.ContainsFunc(proofs[id], proves)
				})
			}
		}
		if len(rounds) > 0 {
			point = max(point, rounds[len(rounds)-1])
		}
	}
	return point, lacking
}
