package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// WitnessPartitions is the number of partitions of plan.WitnessTopic.
const WitnessPartitions = 2

// CreateWitness creates plan.WitnessTopic, unless it exists. It is tiered.
func (c *Client) CreateWitness() error {
	if topics, err := c.Admin().ListTopics(c.Ctx); err != nil || topics.Has(plan.WitnessTopic) {
		return err
	}
	configs := pointers(ArchiveConfigs(c.Plan.Archive, true))
	_, err := c.Admin().CreateTopic(c.Ctx, WitnessPartitions, int16(c.Plan.Replicas), configs, plan.WitnessTopic)
	return err
}

// Witness writes to the first partitions of plan.WitnessTopic for some time, one record after
// another.
func (c *Client) Witness(partitions int32, span, pace time.Duration) error {
	for end := c.History.Now() + span; c.History.Now() < end; c.sleep(pace) {
		e := history.Event{Op: history.Send, Topic: plan.WitnessTopic, ID: c.newID(), Offset: -1}
		e.Partition = rand.Int32N(partitions)
		r := c.recordOf(e)
		r.Value = history.Value(e.ID, c.Plan.Archive.SegmentBytes/3)
		ctx, cancel := context.WithTimeout(c.Ctx, Timeout)
		call := c.begin(e)
		err := c.Kafka().ProduceSync(ctx, r).FirstErr()
		cancel()
		if call.end(err, func(e *history.Event) { e.Offset = r.Offset }) != nil {
			return fmt.Errorf("write to %s: %w", plan.WitnessTopic, err)
		}
	}
	return nil
}

// ArchiveReport is what a node says about the archive.
type ArchiveReport struct {
	// Good is the time up to which the backup is good; zero if the node promises nothing.
	Good     time.Time                 `json:"-"`
	Failures []protocol.ArchiveFailure `json:"failures"`
	// The simulation also runs on releases that lack these fields.
	Copy        string    `json:"copy"`
	FrozenUntil time.Time `json:"frozen_until"`
	Point       time.Time `json:"backup_point"`
	Timeline    int       `json:"timeline"`
	Unconfirmed bool      `json:"backup_unconfirmed"`
}

// AskArchive asks a node for its report, as `balsa cluster status` does.
func (c *Client) AskArchive(node int32) (report ArchiveReport, err error) {
	ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
	defer cancel()
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(tagged.WantHealth, nil)
	resp, err := req.RequestWith(ctx, c.Kafka().Broker(int(node)))
	if err != nil {
		return report, err
	}
	h := protocol.HealthTag(&resp.UnknownTags)
	if h == nil || h.Archive == nil {
		return report, errors.New("the answer has no report")
	}
	if err = json.Unmarshal(must(json.Marshal(h.Archive)), &report); h.Archive.Backup && !report.Unconfirmed {
		// A lag is never negative, so it does not lead to a point that is ahead of the node's clock.
		if report.Good = h.Now.Add(-h.Archive.BackupLag); report.Point.After(h.Now) {
			report.Good = report.Point
		}
	}
	return report, err
}

// AwaitArchive waits until no node is fenced, or fails with the archive as a whole. The failure
// of one partition stays on show for minutes if the partition gets another leader.
func (c *Client) AwaitArchive() error {
	return c.Await("the archive is not healthy", func(context.Context) error {
		for _, n := range c.Cluster.Nodes() {
			report, err := c.AskArchive(n.ID)
			fails := slices.ContainsFunc(report.Failures, func(f protocol.ArchiveFailure) bool { return f.Subject == "" })
			if err != nil || fails || report.Copy != "" {
				return errors.Join(err, fmt.Errorf("node %d says %+v", n.ID, report))
			}
		}
		return nil
	})
}

// Promote does what `balsa archive promote` does.
func (c *Client) Promote() error {
	timeline := 0
	for _, n := range c.Cluster.Nodes() {
		report, err := c.AskArchive(n.ID)
		if err != nil {
			return err
		}
		timeline = max(timeline, report.Timeline)
	}
	return c.orderArchive("balsa.archive.promote", fmt.Sprintf("%d/%016x", timeline+1, rand.Uint64()))
}

// EndFreezes does what `balsa archive promote` does in a cluster that was rebooted, and deletes nothing.
func (c *Client) EndFreezes() error {
	var last time.Time
	for _, n := range c.Cluster.Nodes() {
		report, err := c.AskArchive(n.ID)
		if err != nil {
			return err
		}
		if report.FrozenUntil.After(last) {
			last = report.FrozenUntil
		}
	}
	if last.IsZero() {
		return nil
	}
	return c.orderArchive("balsa.archive.confirm", fmt.Sprint(last.UnixMilli()))
}

func (c *Client) orderArchive(config, order string) error {
	set := []kadm.AlterConfig{{Name: config, Value: &order}}
	changed, err := c.Admin().AlterBrokerConfigs(c.Ctx, set)
	for _, r := range changed {
		err = errors.Join(err, r.Err)
	}
	return err
}
