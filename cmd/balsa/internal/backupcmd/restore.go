package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/platform"
)

// RestoreCmd is `balsa restore`.
type RestoreCmd struct {
	Source
	Moment
	Selection
	Partial bool `help:"Restore what is left if the backup has lost something, and later records even if transactions are partial."`

	KeepExpired []string `placeholder:"NAME" help:"Restore these topics without a retention, so that their old records stay."`
	DropExpired bool     `help:"Restore the other topics even if their retention deletes records at once."`

	IfNeeded bool `group:"A node of a new cluster" help:"Before each start: keep data; a node that has run joins."`

	IgnoreSpace bool `group:"A node of a new cluster" help:"Write even if the disk seems too small."`

	DataDir string `group:"A node of a new cluster" placeholder:"DIR" help:"The node's empty data directory (default data)."`
	NodeID  string `group:"A node of a new cluster" name:"node-id" placeholder:"N" help:"Id of the node (default 1)."`
	Peers   string `group:"A node of a new cluster" placeholder:"ID@HOST:PORT,..." help:"All nodes of the new cluster; none: a single node."`
	Archive string `group:"A node of a new cluster" placeholder:"PLACE" help:"The new cluster's own archive; none: all records go to the disk."`

	ArchiveAfter string `group:"A node of a new cluster" placeholder:"DURATION" help:"The server's setting of that name. Topics that were tiered stay so without it."`

	Running            bool     `group:"A running cluster" help:"Bring --topics back into the running cluster whose backup this is."`
	Rename             string   `group:"A running cluster" placeholder:"NAME" help:"Give the restored topic another name."`
	TopicConfig        []string `group:"A running cluster" sep:"none" placeholder:"NAME=VALUE" help:"Give the restored topics another config, such as retention.ms=30d; may be repeated."`
	connect.Connection `group:"A running cluster"`
}

// Help is shown below the flags.
func (c *RestoreCmd) Help() string {
	return `A restore only reads the backup. See docs/archive.md.

A lost cluster: run this on each node with the settings of its server, then start the servers.
  balsa restore --from s3://bucket/old --archive s3://bucket/new --data-dir data

A deleted topic or queue: the nodes read their own archive. This command checks the backup first, so it
needs the store's credentials and the key too.
  balsa restore --from s3://bucket/prefix --topics orders --running`
}

// Run restores a node, or topics.
func (c *RestoreCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.checkFlags(); err != nil {
		return err
	}
	if c.IfNeeded {
		return c.restoreIfNeeded(ctx, std)
	}
	return c.restore(ctx, std)
}

// nodeFlags returns the flags that are settings of the server.
func (c *RestoreCmd) nodeFlags() map[string]string {
	return map[string]string{
		"data-dir": c.DataDir, "node-id": c.NodeID, "peers": c.Peers, "archive": c.Archive,
		"archive-after": c.ArchiveAfter,
	}
}

func (c *RestoreCmd) restore(ctx context.Context, std *cli.Streams) error {
	source, settings, err := c.open(c.nodeFlags())
	if err != nil {
		return err
	}
	at, err := c.millis()
	if err != nil {
		return err
	}
	c.readPrefix(ctx, source, at, metadata.NewResolver(&settings))
	request := &backup.Request{
		Source: source, At: at, Topics: c.topicsOf(c.Topics), KeepExpired: c.topicsOf(c.KeepExpired),
		DropExpired: c.DropExpired, Partial: c.Partial, IgnoreSpace: c.IgnoreSpace, Progress: new(atomic.Int64),
	}
	if c.Running {
		return explain(explainExpired(c.restoreTopics(ctx, std, request), request))
	}
	var warnings []string
	request.Warn = func(warning string) { warnings = append(warnings, warning) }
	stop := cli.ShowProgress(ctx, std.Err, func() string { return "read " + human.Bytes(request.Progress.Load()) })
	plan, id, err := server.RestoreOn(ctx, platform.OS(), settings, request)
	if stop(); plan != nil {
		printLosses(std.Err, plan.Losses)
	}
	if err != nil {
		return explainNode(explainExpired(err, request), source.Location)
	}
	if plan.Asked > plan.Point {
		warnings = append(warnings, wholeWarning(plan.Point, plan.Asked))
	}
	short, _ := timeWarnings(ctx, plan, request.At)
	warnings = append(warnings, short...)
	for _, missing := range plan.Missing {
		warnings = append(warnings, missing.Error())
	}
	for _, warning := range warnings {
		cli.Warnf(std, "%s", warning)
	}
	if err := warnOfNamesakes(ctx, std, request, plan); err != nil {
		cli.Warnf(std, "cannot tell whether other topics had these names: %v", err)
	}
	point := backup.FormatTime(plan.Point)
	fmt.Fprintf(std.Out, "restored node %d of cluster %s into %s: %s, as of %s\n", settings.NodeID, id, settings.DataDir, contents(plan), point)
	switch {
	case c.At == "" && request.At != backup.Latest:
		fmt.Fprintf(std.Out, "that is the time of the first restore with %s\n", settings.ArchiveLocation)
	case c.IfNeeded: // the other nodes restore themselves
	case len(settings.Peers) > 1 && settings.ArchiveLocation != "":
		fmt.Fprintln(std.Out, "restore the other nodes without --at: they take this time from the new archive")
	case len(settings.Peers) > 1 && c.Partial:
		fmt.Fprintf(std.Out, "restore the other nodes with --partial --at %s: each must show the same cluster\n", point)
	case len(settings.Peers) > 1:
		fmt.Fprintf(std.Out, "restore the other nodes with --at %s: each must show the same cluster\n", point)
	}
	return nil
}

func (c *RestoreCmd) checkFlags() error {
	switch {
	case c.Running && c.IfNeeded:
		return cli.Usagef("leave it out, or leave --running out", "--if-needed is for a node of a new cluster")
	case c.Running && len(c.Topics) == 0:
		return cli.Usagef("`balsa backup list` shows the topics", "--running needs --topics")
	case c.Running && c.DataDir+c.NodeID+c.Peers+c.Archive+c.ArchiveAfter != "":
		return cli.Usagef("leave them out, or leave --running out",
			"--data-dir, --node-id, --peers, --archive and --archive-after describe a new cluster")
	case c.Running && c.IgnoreSpace:
		return cli.Usagef("leave it out; with --partial the nodes do not check their space",
			"--ignore-space is for a node of a new cluster")
	case c.VHost != "" && len(c.Topics)+len(c.KeepExpired) == 0:
		return cli.Usagef("", "--vhost needs --topics")
	case len(c.TopicConfig) > 0 && !c.Running:
		return cli.Usagef("", "--topic-config needs --running")
	case c.Rename != "" && (!c.Running || len(c.Topics) != 1):
		return cli.Usagef("", "--rename needs --running and one topic")
	}
	return nil
}

const partialHint = "--at takes an earlier time, --topics leaves topics out, and --partial restores what is left"

// explainExpired adds the remedies to a backup.ExpiredError.
func explainExpired(err error, q *backup.Request) error {
	expired, ok := errors.AsType[backup.ExpiredError](err)
	if !ok {
		return err
	}
	topics := slices.Clone(q.KeepExpired)
	for _, t := range expired {
		topics = append(topics, t.Topic)
	}
	return cli.Failf("restore with "+safetext.Flag("--keep-expired", strings.Join(topics, ","))+
		" to keep these records, or with --drop-expired to let them go", "%w", err)
}

func explainNode(err error, from string) error {
	place, _, _ := strings.Cut(from, " at ")
	switch {
	case errors.Is(err, server.ErrSameArchive):
		return cli.Usagef(fmt.Sprintf(
			"set archive to an empty place such as %s-2, here and for the servers, and name the backup with --from %s",
			place, place), "%w", err)
	case errors.Is(err, server.ErrHasData), errors.Is(err, vfs.ErrLocked):
		return cli.Usagef(
			"a restore overwrites nothing: name an empty --data-dir. To bring topics back "+
				"into a running cluster, use --running --topics NAME in place of the node's flags", "%w", err)
	case errors.Is(err, backup.ErrIncomplete):
		return cli.Failf(partialHint, "%w", err)
	}
	return explain(err)
}
