package backupcmd

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/server/archive/backup"
)

// candidate is one of the topics that have had a name.
type candidate struct {
	backup.Candidate
	exists bool // in the running cluster
	// The fields below are set only if the name has several candidates.
	counted    bool
	records    int64
	unused     bool // it never had a record
	unfinished bool // a restore has created it, and has not filled all partitions
}

// continues reports whether a restore has made the candidate from all that the backup has of an
// earlier one.
func (c *candidate) continues(earlier *candidate) bool {
	order, restored := c.RestoreOrder()
	return restored && !c.unfinished && !order.Partial && order.Topic == earlier.ID &&
		order.Point >= earlier.Last-2*backup.Period.Milliseconds()
}

func (c *candidate) String() string {
	text := "deleted " + backup.FormatTime(c.Deleted)
	if c.exists {
		text = "that exists now"
	} else if c.Deleted == 0 {
		text = "deleted after " + backup.FormatTime(c.Last)
	}
	if c.unfinished {
		return text + ", from a restore that did not finish"
	}
	if c.counted {
		text += ", with " + human.Plural(c.records, "record")
	}
	return text
}

// selector returns the value of --at that takes the candidate.
func (c *candidate) selector() string { return backup.FormatTime(c.Last + 1) }

// meant returns the candidates that an operator may mean. all has the newest first, and at is the
// value of --at. The result is empty if there was no such topic at that time.
func meant(all []*candidate, at int64) []*candidate {
	// prefer keeps the candidates that match, unless none does.
	prefer := func(matches func(*candidate) bool) {
		if kept := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return !matches(c) }); len(kept) > 0 {
			all = kept
		}
	}
	if at != backup.Latest {
		all = slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return c.Created > at })
		prefer(func(c *candidate) bool { return c.Deleted == at }) // the time that `backup list` shows
		prefer(func(c *candidate) bool { return !c.unfinished })
		return all[:min(len(all), 1)]
	}
	prefer(func(c *candidate) bool { return !c.unfinished })
	prefer(func(c *candidate) bool { return !c.exists })
	prefer(func(c *candidate) bool { return !c.unused })
	prefer(func(c *candidate) bool {
		return !slices.ContainsFunc(all, func(later *candidate) bool { return later.continues(c) })
	})
	return all
}

// maxCounted bounds the candidates of a name whose records are counted, and that are printed.
const maxCounted = 10

// choose returns the topic that the operator means by a name. If there are others, it names them.
// If the choice is open, it lists them and fails.
func (r *topicRestore) choose(ctx context.Context, name string, found []backup.Candidate) (*candidate, error) {
	present, err := r.topicID(ctx, name)
	if err != nil {
		return nil, err
	}
	all := make([]*candidate, len(found))
	for i := range found {
		all[i] = &candidate{Candidate: found[i], exists: found[i].ID == present}
		if len(found) > 1 && i < maxCounted {
			if err := all[i].count(ctx, r.reader, r.request.Progress); err != nil {
				return nil, err
			}
		}
	}
	chosen := meant(all, r.request.At)
	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("%w of a topic %q%s", backup.ErrNoBackup, name, r.reader.EarlierHint())
	case len(chosen) == 0:
		return nil, fmt.Errorf("%w of a topic %q at %s: it begins at %s", backup.ErrNoBackup, name,
			backup.FormatTime(r.request.At), backup.FormatTime(all[len(all)-1].Created))
	case len(chosen) > 1:
		listCandidates(r.std, all, nil)
		return nil, cli.Failf("choose one with its --at",
			"the backup has %d topics with the name %s; nothing was restored", len(all), name)
	case len(all) > 1:
		fmt.Fprintf(r.std.Err, "the backup has %d topics with the name %s; taking the one %v\n", len(all), name,
			chosen[0])
		listCandidates(r.std, all, chosen[0])
	}
	return chosen[0], nil
}

func (c *candidate) count(ctx context.Context, reader *backup.Reader, progress *atomic.Int64) error {
	contents, err := readTopic(ctx, reader, c.ID, c.Last, reading{progress: progress})
	if err != nil {
		return err
	}
	order, _ := c.RestoreOrder()
	c.unfinished = slices.ContainsFunc(contents.without(),
		func(g *backup.Group) bool { return g.ID.Partition < order.Partitions })
	c.counted, c.records, c.unused = true, contents.records, contents.written == 0 && len(contents.plan.Losses) == 0
	return nil
}

// listCandidates prints all candidates except taken.
func listCandidates(std *cli.Streams, all []*candidate, taken *candidate) {
	for _, c := range all[:min(len(all), maxCounted)] {
		if c != taken {
			fmt.Fprintf(std.Err, "--at %s takes the one %v\n", c.selector(), c)
		}
	}
	if more := len(all) - maxCounted; more > 0 {
		fmt.Fprintf(std.Err, "`balsa backup list` shows %d more\n", more)
	}
}

// warnOfNamesakes tells the restore of a cluster that a name of --topics had other topics too.
func warnOfNamesakes(ctx context.Context, std *cli.Streams, q *backup.Request, plan *backup.Plan) error {
	if len(q.Topics) == 0 {
		return nil
	}
	reader, err := backup.Open(ctx, q.Source, q.At)
	if err != nil {
		return err
	}
	from, to, err := reader.Span(ctx)
	if err != nil {
		return err
	}
	found, err := reader.Candidates(ctx, q.Topics, from, to, plan.Point)
	for _, name := range q.Topics {
		for _, c := range found.Named(name) {
			if c.ID != plan.Image.Topic(name).ID && c.Deleted > 0 {
				cli.Warnf(std, "took the topic %s that existed at %s. Another one of that name was deleted: "+
					"--at %s takes it",
					name, backup.FormatTime(plan.Point), backup.FormatTime(c.Last))
			}
		}
	}
	return err
}
