package backup

import (
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/metadata"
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

	// Lists identifies Groups, LacksSegments and Topics, which stay the same while no group or topic comes
	// or goes. 0: unknown. It is not among the Fields.
	Lists uint64
}

// ShareLists gives a new Report the lists of an earlier one.
func (r *Report) ShareLists(earlier *Report) {
	r.Lists, r.Groups, r.LacksSegments, r.Topics = earlier.Lists, earlier.Groups, earlier.LacksSegments, earlier.Topics
}

// GroupProof is a group that the node leads.
type GroupProof struct {
	ID    raft.GroupID
	Since int64
}

// TopicProof is a topic in the metadata of the rounds from Since on.
type TopicProof struct {
	ID         metadata.TopicID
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

// Confirmer is Confirm for a caller that asks again and again. It looks at the groups only if the lists
// have changed, or if the newest rounds cannot be confirmed. The zero value is ready.
type Confirmer struct {
	reports map[uint64]*Report // of the last look, by their Lists
	point   int64
	lacking []raft.GroupID
	// since is the latest Since in the lists.
	since int64
}

// Confirm returns the result of the function Confirm, or a point that is one round earlier.
func (c *Confirmer) Confirm(reports []*Report) (point int64, lacking []raft.GroupID) {
	reports = slices.DeleteFunc(slices.Clone(reports), func(r *Report) bool { return len(r.Rounds) == 0 })
	sameLists, sameRounds := len(reports) == len(c.reports), true
	for _, r := range reports {
		last := c.reports[r.Lists]
		sameLists = sameLists && r.Lists != 0 && last != nil
		sameRounds = sameRounds && sameLists && last.MetadataSince == r.MetadataSince &&
			slices.Equal(last.Rounds, r.Rounds)
	}
	if sameLists && sameRounds {
		return c.point, c.lacking
	}
	if c.point = 0; sameLists && len(c.lacking) == 0 {
		c.point = commonRound(reports, c.since)
	}
	if c.point == 0 {
		c.point, c.lacking = Confirm(reports)
		c.since = latestSince(reports)
	}
	c.reports = make(map[uint64]*Report, len(reports))
	for _, r := range reports {
		c.reports[r.Lists] = r
	}
	return c.point, c.lacking
}

// commonRound returns one of a controller's last two rounds if all reports have it, and it is not before
// since. Otherwise it returns 0.
func commonRound(reports []*Report, since int64) (point int64) {
	for _, controller := range reports {
		for _, at := range controller.Rounds[max(len(controller.Rounds)-2, 0):] {
			lacks := func(r *Report) bool { return !slices.Contains(r.Rounds, at) }
			if controller.MetadataSince != 0 && at >= max(since, controller.MetadataSince) &&
				!slices.ContainsFunc(reports, lacks) {
				point = max(point, at)
			}
		}
	}
	return point
}

func latestSince(reports []*Report) (since int64) {
	for _, r := range reports {
		for _, g := range r.Groups {
			since = max(since, g.Since)
		}
	}
	return since
}
