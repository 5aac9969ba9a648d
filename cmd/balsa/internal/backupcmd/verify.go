package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

type verifyCmd struct {
	Source
	Moment
	Selection
	Quick  bool          `help:"Of the archived segments, check only that they are there."`
	MaxAge time.Duration `placeholder:"DURATION" help:"Also fail if the backup ends longer ago than this, or if there is none."`
	cli.Format
}

// Help is shown below the flags.
func (c *verifyCmd) Help() string {
	return `It also checks the segments of tiered topics, with or without a backup.
The exit code is 1 if anything is lost.

For a cron job:
  balsa backup verify --from s3://bucket/prefix --max-age 10m -o json`
}

// verifyResult is the result of `balsa backup verify`, and its JSON.
type verifyResult struct {
	OK       bool   `json:"ok"`       // the exit code is 0
	Complete bool   `json:"complete"` // it is proven that nothing is lost
	Error    string `json:"error,omitempty"`
	Hint     string `json:"hint,omitempty"`

	Backup bool   `json:"backup"`
	Point  string `json:"point,omitempty"` // that a restore takes
	// Reach is the time up to which the backup has all partitions. An idle cluster moves only
	// Reach.
	Reach      string   `json:"reach,omitempty"`
	AgeSeconds *float64 `json:"age_seconds,omitzero"` // of Reach
	// LastWhole is set after a loss: the last point that a restore can take without --partial.
	LastWhole string `json:"last_whole,omitempty"`

	// Without a backup, a topic or a partition is counted only if it has segments.
	Topics       int64    `json:"topics"`
	Partitions   int64    `json:"partitions"`
	Segments     int64    `json:"segments"`
	CheckedBytes int64    `json:"checked_bytes"`
	Losses       []string `json:"losses"`
	Warnings     []string `json:"warnings"`

	Space *restoreSpace `json:"restore_space,omitzero"`
}

// verification is one call of `balsa backup verify`.
type verification struct {
	*verifyCmd
	verifyResult
	request  backup.Request
	plan     *backup.Plan // nil without a backup
	resolver *metadata.Resolver
	age      time.Duration
	// The losses by their remedies: of the backup's objects, of segments, and of objects that no
	// restore needs.
	inBackup, inSegments, unneeded []error
	// unproven says that no inventory vouches for the segments, and unconfirmed that no node vouches
	// for the time.
	unproven, unconfirmed bool
}

// quietAge is longer than an idle cluster leaves its backup alone.
const quietAge = 10 * time.Minute

// Run fails if the archive has lost anything.
func (c *verifyCmd) Run(ctx context.Context, std *cli.Streams) error {
	v := &verification{verifyCmd: c, verifyResult: verifyResult{Losses: []string{}, Warnings: []string{}}}
	v.request = backup.Request{Exact: true, Progress: new(atomic.Int64)}
	stop := cli.ShowProgress(ctx, std.Err,
		func() string { return "checked " + human.Bytes(v.request.Progress.Load()) })
	err := v.check(ctx)
	losses := slices.Concat(v.inBackup, v.inSegments, v.unneeded)
	if err == nil && len(losses) > 0 && v.plan != nil {
		v.findLastWhole(ctx)
	}
	stop()
	if v.Complete = err == nil && len(losses) == 0 && !v.unproven && !v.unconfirmed; err == nil {
		err = v.judge()
	} else if _, explained := errors.AsType[*cli.Error](err); !explained && ctx.Err() == nil {
		err = cli.Failf("", "%w", err) // a store that is away is no broker that is away
	}
	v.OK, v.CheckedBytes = err == nil, v.request.Progress.Load()
	if c.JSON() {
		for _, loss := range losses {
			v.Losses = append(v.Losses, safetext.Error(loss))
		}
		if err != nil {
			v.Error = safetext.Error(err)
			v.Hint, _ = cli.Explain(err)
		}
		return errors.Join(cli.PrintJSON(std.Out, v.verifyResult), err)
	}
	printLosses(std.Out, losses)
	for _, warning := range v.Warnings {
		cli.Warnf(std, "%s", warning)
	}
	if err == nil {
		fmt.Fprintf(std.Out, "%s; checked %s\n", v.summary(), human.Bytes(v.CheckedBytes))
	}
	if err == nil && v.Space != nil {
		fmt.Fprintln(std.Out, v.Space)
	}
	return err
}

// check returns an error only if it cannot finish. A loss is no error.
func (v *verification) check(ctx context.Context) (err error) {
	if v.MaxAge < 0 || v.MaxAge > 0 && v.At != "" {
		return cli.Usagef("", "--max-age needs a positive duration, and no --at")
	}
	if v.request.At, err = v.millis(); err != nil {
		return err
	}
	source, settings, err := v.open(nil)
	if err != nil {
		return err
	}
	v.request.Source, v.resolver = source, metadata.NewResolver(&settings)
	v.readPrefix(ctx, source, v.request.At, v.resolver)
	v.request.Topics = v.topicsOf(v.verifyCmd.Topics)
	heads, err := readHeads(ctx, v.request.Source)
	if err != nil {
		return err
	}
	switch v.Backup = heads.backup; {
	case v.Backup || v.At != "":
		err = v.checkBackup(ctx)
	case heads.empty:
		err = cli.Failf("check --from, and that the folder is mounted", "%s is no archive", v.request.Source.Location)
	case heads.unused:
		err = cli.Failf("start the servers first", "no cluster has run with %s yet", v.request.Source.Location)
	default:
		v.unneeded = heads.missing
	}
	if err != nil || v.At != "" { // the inventories describe the present
		return err
	}
	return v.checkSegments(ctx, heads.nodes)
}

func (v *verification) checkBackup(ctx context.Context) (err error) {
	plan, err := v.request.Plan(ctx)
	switch {
	case errors.Is(err, backup.ErrIncomplete):
		v.inBackup = append(v.inBackup, err)
		return cli.Failf(snapshotHint, "%w", err)
	case errors.Is(err, backup.ErrNoBackup) && v.At == "" && len(v.verifyCmd.Topics) == 0:
		return cli.Failf("a new backup needs a few seconds. An older one has lost its objects: "+snapshotHint, "%w",
			err)
	case err != nil:
		return explain(err)
	}
	v.plan, v.Point = plan, backup.FormatTime(plan.Point)
	v.verifyResult.Topics, v.Partitions = count(plan)
	if err := v.replay(ctx); err != nil {
		return err
	}
	for _, loss := range plan.Losses {
		if backup.IsSegmentLoss(loss) {
			v.inSegments = append(v.inSegments, loss)
		} else {
			v.inBackup = append(v.inBackup, loss)
		}
	}
	for _, missing := range plan.Missing {
		if v.At == "" {
			v.unneeded = append(v.unneeded, missing)
		} else { // the question is whether that time can be restored
			v.Warnings = append(v.Warnings, missing.Error())
		}
	}
	reach, err := plan.Reach(ctx)
	if err != nil {
		return err
	}
	v.age = max(time.Since(time.UnixMilli(reach)), 0).Round(time.Millisecond)
	v.Reach, v.AgeSeconds = backup.FormatTime(reach), new(v.age.Seconds())
	if len(plan.Losses) == 0 {
		var warnings []string
		warnings, v.unconfirmed = timeWarnings(ctx, plan, v.request.At)
		v.Warnings = append(v.Warnings, warnings...)
	}
	if v.At == "" && v.MaxAge == 0 && v.age > quietAge {
		v.Warnings = append(v.Warnings, fmt.Sprintf("the backup ends %s ago: %s. With --max-age this is an error",
			human.Roughly(v.age), oldCauses))
	}
	return nil
}

// replay reads the backup, and estimates the space of a restore.
func (v *verification) replay(ctx context.Context) error {
	if err := v.plan.CheckSegments(ctx, v.plan.Groups); err != nil {
		return err
	}
	previews, err := newPreviews(ctx, v.plan, v.resolver)
	if err != nil {
		return err
	}
	err = v.plan.Replay(ctx, func(g *backup.Group) backup.Target {
		target := backup.Target{Snapshot: true, Segments: !v.Quick, Archive: true}
		if preview := previews[g]; preview != nil {
			target.Sink = preview
		}
		return target
	}, v.request.Progress)
	if err == nil {
		v.Space = previews.space(v.plan, v.resolver)
	}
	return err
}

// findLastWhole sets LastWhole, if there is such a point.
func (v *verification) findLastWhole(ctx context.Context) {
	if len(v.plan.Losses) == 0 {
		v.LastWhole = v.Point
	} else if whole, err := v.plan.LastWhole(ctx); err != nil {
		v.Warnings = append(v.Warnings, fmt.Sprintf("cannot tell when the backup was last whole: %v", err))
	} else if whole > 0 {
		v.LastWhole = backup.FormatTime(whole)
	}
}

const (
	snapshotHint = "if the cluster runs, `balsa backup snapshot` mends the backup from its disks"
	restoreHint  = "Otherwise `balsa restore` takes an earlier time with --at, or what is left with --partial"
	oldCauses    = "the cluster is stopped, or a node cannot write to the archive"
)

// judge returns the error for the worst finding.
func (v *verification) judge() error {
	subject := "the archive"
	if v.plan != nil {
		subject = "the backup at " + v.Point
	}
	var hint string
	switch {
	case len(v.inSegments) > 0:
		hint = "put the object back from a copy or an earlier version. " +
			"A running cluster uploads it again if its disks still have the records: " +
			"see docs/archive.md#when-the-store-fails"
		if v.plan != nil {
			hint += ". Then " + snapshotHint + ". " + restoreHint
		}
	case len(v.inBackup) > 0 && len(v.inBackup) <= withoutSnapshot(v.plan):
		hint = "a cluster that has just got the setting backup needs time for its first snapshots: " +
			"see `balsa cluster status`. " +
			"An older one has lost them: " + snapshotHint
	case len(v.inBackup) > 0:
		hint = snapshotHint + ". " + restoreHint
	case len(v.unneeded) > 0:
		hint = "no restore needs these objects, and running nodes write them again. Find out what has deleted them"
	case v.MaxAge > 0 && v.plan == nil:
		return cli.Failf("start the servers with the setting backup, or leave --max-age out", "%s has no backup",
			v.request.Source.Location)
	case v.MaxAge > 0 && v.age > v.MaxAge:
		return cli.Failf(oldCauses+": see `balsa cluster status`",
			"the backup ends at %s, which was %s ago: that is more than --max-age %s",
			v.Reach, human.Roughly(v.age), human.Words(v.MaxAge))
	default:
		return nil
	}
	switch v.LastWhole {
	case "":
		return cli.Failf(hint, "%s is not complete", subject)
	case v.Point:
		return cli.Failf(hint, "the archive is not complete, but its backup is whole with --at %s", v.Point)
	}
	return cli.Failf(hint, "%s is not complete. It is last whole with --at %s", subject, v.LastWhole)
}

// withoutSnapshot counts the groups of which the backup has nothing.
func withoutSnapshot(plan *backup.Plan) int {
	return len((&topicContents{plan: plan}).without())
}

func (v *verification) summary() string {
	if v.unconfirmed {
		return fmt.Sprintf("the backup at %s has lost no object, but may lack records: %s", v.Point, contents(v.plan))
	}
	if v.plan != nil {
		return fmt.Sprintf("the backup at %s is complete: %s", v.Point, contents(v.plan))
	}
	finding := "its tiered topics are complete"
	if v.unproven {
		finding = "the segments that it has are whole"
	}
	return fmt.Sprintf("the archive has no backup; %s: %s, %s, %s", finding,
		human.Plural(v.verifyResult.Topics, "topic"), human.Plural(v.Partitions, "partition"), human.Plural(v.Segments,
			"segment"))
}

// count counts the topics and partitions of a plan.
func count(plan *backup.Plan) (topics, partitions int64) {
	for _, g := range plan.Groups {
		if g.Topic.Internal() {
			continue
		}
		if partitions++; g.ID.Partition == 0 {
			topics++
		}
	}
	return topics, partitions
}

// contents is count in words.
func contents(plan *backup.Plan) string {
	topics, partitions := count(plan)
	return human.Plural(topics, "topic") + ", " + human.Plural(partitions, "partition")
}
