package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/server/archive/backup"
	"balsa/server/platform/store"
)

// Cmd is `balsa backup`.
type Cmd struct {
	List     listCmd     `cmd:"" help:"Show the times and the topics that a backup has."`
	Verify   verifyCmd   `cmd:"" help:"Read a backup as a restore would, and check every byte."`
	Snapshot snapshotCmd `cmd:"" help:"Have a running cluster write new snapshots, so that its backup needs no earlier round."`
}

type listCmd struct {
	Source
	Moment
	cli.Format
}

type listing struct {
	Cluster   string `json:"cluster"`
	Encrypted bool   `json:"encrypted"`
	From      string `json:"from"`
	To        string `json:"to"`
	Timeline  int    `json:"timeline"`
	// Others are the other timelines that can be restored.
	Others []listedTimeline `json:"other_timelines,omitempty"`
	// Gaps are the times between From and To for which no node has confirmed the backup.
	Gaps   []listedGap   `json:"gaps,omitempty"`
	Topics []listedTopic `json:"topics"`
	// Warning says which topics may be missing.
	Warning string `json:"warning,omitempty"`
}

type listedGap struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// shownGaps bounds the gaps that are printed without -o json.
const shownGaps = 10

type listedTimeline struct {
	Timeline int    `json:"timeline"`
	From     string `json:"from"`
	To       string `json:"to"`
}

type listedTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Deleted    string `json:"deleted,omitempty"`
}

// Run lists the topics that exist at the latest point, and the deleted ones. --at chooses the
// timeline.
func (c *listCmd) Run(ctx context.Context, std *cli.Streams) error {
	source, _, err := c.open(nil)
	if err != nil {
		return err
	}
	at, err := c.millis()
	if err != nil {
		return err
	}
	reader, err := backup.Open(ctx, source, at)
	if err != nil {
		return err
	}
	from, to, err := reader.Span(ctx)
	if err != nil {
		return err
	}
	l := listing{Encrypted: source.Key != "", From: backup.FormatTime(from), To: backup.FormatTime(to), Topics: []listedTopic{}}
	if err := l.addTopics(ctx, reader, from, to); err != nil {
		return err
	}
	if err := l.addTimelines(ctx, source, reader); err != nil {
		return err
	}
	if err := l.addGaps(ctx, reader, from, to); err != nil {
		return err
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, l)
	}
	if l.Warning != "" {
		cli.Warnf(std, "%s", l.Warning)
	}
	fmt.Fprintf(std.Out, "backup of cluster %s, %s\n", l.Cluster, map[bool]string{true: "encrypted", false: "not encrypted"}[l.Encrypted])
	fmt.Fprintf(std.Out, "from %s to %s, which was %s ago\n", l.From, l.To, human.Roughly(time.Since(time.UnixMilli(to))))
	for _, gap := range l.Gaps[max(len(l.Gaps)-shownGaps, 0):] {
		fmt.Fprintf(std.Out, "not confirmed from %s to %s\n", gap.From, gap.To)
	}
	if more := len(l.Gaps) - shownGaps; more > 0 {
		fmt.Fprintf(std.Out, "and in %s, see --output json\n", human.Plural(int64(more), "earlier gap"))
	}
	for _, t := range l.Others {
		fmt.Fprintf(std.Out, "this is timeline %d; timeline %d goes from %s to %s, and --at takes a time in it\n",
			l.Timeline, t.Timeline, t.From, t.To)
	}
	if len(l.Topics) == 0 {
		return nil
	}
	fmt.Fprintln(std.Out)
	g := cli.NewGrid("topic", "partitions", "deleted")
	for _, t := range l.Topics {
		g.Add(t.Name, t.Partitions, cmp.Or(t.Deleted, "-"))
	}
	return g.Write(std.Out)
}

func (l *listing) addGaps(ctx context.Context, reader *backup.Reader, from, to int64) error {
	gaps, err := reader.Gaps(ctx)
	if err != nil {
		return err
	}
	_, endsInGap, err := reader.GapAt(ctx, to)
	for _, gap := range gaps {
		if gap.To > from && gap.From < to && (gap.To != backup.Latest || endsInGap) {
			l.Gaps = append(l.Gaps, listedGap{backup.FormatTime(gap.From), backup.FormatTime(min(gap.To, to))})
		}
	}
	return err
}

func (l *listing) addTimelines(ctx context.Context, source *store.Opened, shown *backup.Reader) error {
	l.Timeline = shown.Timeline().Number
	for _, t := range shown.Timelines() {
		if t == shown.Timeline() {
			continue
		}
		var from, to int64
		reader, err := backup.Open(ctx, source, t.Began)
		if err == nil {
			from, to, err = reader.Span(ctx)
		}
		switch {
		case err == nil:
			l.Others = append(l.Others, listedTimeline{t.Number, backup.FormatTime(from), backup.FormatTime(to)})
		case !errors.Is(err, backup.ErrNoBackup) && !errors.Is(err, backup.ErrIncomplete): // it may have expired
			return err
		}
	}
	return nil
}

func (l *listing) addTopics(ctx context.Context, reader *backup.Reader, from, to int64) error {
	found, err := reader.Topics(ctx, from, to)
	if err != nil {
		return err
	}
	for _, t := range found.Topics {
		listed := listedTopic{Name: t.Name, Partitions: int(t.Partitions)}
		if t.Deleted != 0 {
			listed.Deleted = backup.FormatTime(t.Deleted)
		}
		l.Topics = append(l.Topics, listed)
	}
	slices.SortStableFunc(l.Topics, func(a, b listedTopic) int { return cmp.Compare(a.Name, b.Name) })
	latest, err := reader.Version(ctx, to)
	if err == nil {
		l.Cluster, l.Warning = latest.Image.ClusterID, found.Caveat()
	}
	return err
}
