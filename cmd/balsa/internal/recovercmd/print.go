package recovercmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/rules/recoveryplan"
)

// maxListed limits the printed partitions that go on from a voter's replica.
const maxListed = 20

const strandedHint = "delete their topics and restore them from the backup, or add --empty"

func printPlan(w io.Writer, p *recoveryplan.Plan) {
	fmt.Fprintf(w, "cluster %s  survivors %s  lost %s\n", p.Cluster, nodeList(p.Survivors), nodeList(p.Lost))
	if p.MetadataFrom != nil {
		fmt.Fprintf(w, "the metadata goes on from node %d: recent changes of topics and rights may be missing\n",
			*p.MetadataFrom)
	}
	printShards(w, p)
	printPartitions(w, p)
	stranded := count(p, recoveryplan.Stranded)
	if stranded > 0 && !p.Executed {
		fmt.Fprintf(w, "%s would stay without a leader: %s\n", human.Plural(stranded, "partition"), strandedHint)
	}
	switch {
	case p.HasWork(), len(p.Refused) > 0:
		printEffects(w, p)
	case stranded == 0:
		fmt.Fprintln(w, "nothing to recover: the metadata and all partitions have a majority")
	}
}

func printEffects(w io.Writer, p *recoveryplan.Plan) {
	if len(p.Lost) > 0 && p.HasWork() {
		fmt.Fprintf(w, "the data directory of node %s is refused from then on\n", nodeList(p.Lost))
	}
	joiners := slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Joiners, p.Refused))))
	if len(joiners) > 0 {
		fmt.Fprintf(w, "node %s joins with the data that it has now, and its other directories are refused\n",
			cli.NodeList(joiners))
	}
	if len(p.Refused) > 0 && !p.Executed {
		fmt.Fprintf(w, "if clients have used node %s apart from the others, copy its data directory first: "+
			"those changes may be lost\n", cli.NodeList(p.Refused))
	}
	if p.Archive && p.HasWork() {
		fmt.Fprintln(w, "the archive goes on in a new timeline; a backup in the old one may have the missing records")
	}
	switch {
	case !p.HasWork() && !p.Executed:
		fmt.Fprintln(w, "this is only the plan: the other nodes will rebuild its replicas if you add --execute")
		return
	case !p.HasWork():
		fmt.Fprintln(w, "the other nodes rebuild its replicas: `balsa cluster status` shows when they are done")
		return
	case !p.Executed:
		fmt.Fprintln(w, "this is only the plan: stop the clients of these partitions, and add --execute")
		return
	}
	fmt.Fprintf(w, "recovered: %s ended, %s moved back\n",
		human.Plural(int64(p.Transactions), "open transaction"), human.Plural(int64(p.Offsets), "committed offset"))
	next := "start the clients"
	if len(p.Lost) > 0 {
		next += ", and start node " + nodeList(p.Lost) + " with an empty data directory and --join"
	}
	fmt.Fprintln(w, "next: "+next)
}

func printShards(w io.Writer, p *recoveryplan.Plan) {
	shards := map[recoveryplan.Action]int64{}
	for _, one := range p.Partitions {
		if one.Internal {
			shards[one.Action]++
		}
	}
	if n := shards[recoveryplan.Continue]; n > 0 {
		fmt.Fprintf(w, "groups and transactions go on in %s: their latest commits may be missing\n",
			human.Plural(n, "internal partition"))
	}
	if n := shards[recoveryplan.Empty]; n > 0 {
		fmt.Fprintf(w, "groups lose all their committed offsets in %s without a replica\n",
			human.Plural(n, "internal partition"))
	}
}

func printPartitions(w io.Writer, p *recoveryplan.Plan) {
	g := cli.NewGrid("topic", "partition", "action", "node", "end offset", "last record", "note")
	listed, more := 0, 0
	for _, one := range p.Partitions {
		switch {
		case one.Internal && one.Action != recoveryplan.Stranded:
		case listed >= maxListed && one.Note == "":
			more++
		default:
			listed++
			last := "-"
			if !one.LastRecord.IsZero() {
				last = one.LastRecord.Format(time.RFC3339)
			}
			g.Add(one.Topic, int64(one.Partition), string(one.Action), cli.Count(int64(one.Node)), one.End, last,
				cmp.Or(one.Note, "-"))
		}
	}
	if listed == 0 {
		return
	}
	if g.Print(w); more > 0 {
		fmt.Fprintf(w, "... and %d more, see --output json\n", more)
	}
	fmt.Fprintln(w, "any records from the end offset on are lost, and queues may deliver acknowledged messages again")
}

func count(p *recoveryplan.Plan, action recoveryplan.Action) (n int64) {
	for _, one := range p.Partitions {
		if one.Action == action {
			n++
		}
	}
	return n
}

func nodeList(nodes []recoveryplan.Node) string {
	ids := make([]int32, len(nodes))
	for i, n := range nodes {
		ids[i] = n.ID
	}
	return cmp.Or(cli.NodeList(ids), "-")
}
