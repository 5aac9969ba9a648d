package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/queue"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// ArchiveConfigs returns the configs of a topic in a cluster with an archive.
func ArchiveConfigs(a *plan.Archive, tiered bool) map[string]string {
	configs := map[string]string{"internal.segment.bytes": strconv.Itoa(a.SegmentBytes), "file.delete.delay.ms": "1000"}
	if tiered && !a.ByDefault {
		configs["remote.storage.enable"], configs["local.retention.ms"] = "true", strconv.FormatInt(a.LocalRetention.Milliseconds(), 10)
	}
	return configs
}

// startRereader starts a client that reads a tiered topic from its start again and again during the
// load. The other readers are seldom far enough behind to need the archive.
func (t topic) startRereader(name string) {
	if t.Plan.Archive == nil || !t.CanBeTiered() {
		return
	}
	t.writers(1, "rereader", func(c *Client) {
		const turn = 3 * time.Second
		for process, pass := c.Name, 1; c.sleep(turn/2+rand.N(turn)) && c.loads(turn); pass++ {
			c.Name = fmt.Sprint(process, "/", pass) // the check expects each reader to begin at the start
			clear(c.lastRead)
			kafka := c.connect(c.consumerOptions(name)...)
			ctx, cancel := context.WithTimeout(c.Ctx, turn)
			for ctx.Err() == nil {
				c.noteReads(history.Read, "", kafka.PollFetches(ctx))
			}
			cancel()
			kafka.Close()
		}
	})
}

// readRestored notes the ends of a restored topic, writes to each partition, and reads everything.
// The reader gets to the end only if no transaction stays open.
func (t topic) readRestored(c *Client, name string) error {
	key := lastKey + " of " + c.Name
	noteEnds := func(ctx context.Context) error {
		ends, err := c.Admin().ListEndOffsets(ctx, name)
		if err = errors.Join(err, ends.Error()); err == nil {
			ends.Each(func(o kadm.ListedOffset) {
				c.note(history.Event{Op: history.End, Topic: name, Partition: o.Partition, Offset: o.Offset})
			})
		}
		return err
	}
	return inOrder(
		func() error { return c.Await("find the end of "+name, noteEnds) },
		func() error { return t.sealWith(c, name, key) },
		func() error { return t.readUpTo(c, name, key, "") },
	)
}

// readOffsets notes the offsets of the work's group, when no transaction is about to change them.
func (t topic) readOffsets(c *Client) error {
	return c.Await("fetch the offsets of "+t.Topic, func(ctx context.Context) error {
		offsets, err := c.Admin().FetchOffsets(kadm.RequireStable(ctx), t.Topic)
		if errors.Is(err, kerr.GroupIDNotFound) {
			err = nil
		}
		if err = errors.Join(err, offsets.Error()); err != nil {
			return err
		}
		for partition := range int32(t.Partitions) {
			e := history.Event{Op: history.Get, Topic: t.Topic, Group: t.Topic, Partition: partition, Offset: check.Unset}
			if o, ok := offsets.Lookup(t.Topic, partition); ok {
				e.Offset = o.At
			}
			c.note(e)
		}
		return nil
	})
}

func (s *stream) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := errors.Join(s.readRestored(c, s.Topic), s.readOffsets(c)); err != nil {
		return err
	}
	events := s.History.Of(s.Topic)
	s.promise().CheckRestored(events, loss, r)
	check.RestoredOffsets(events, loss, !s.Has(plan.CommandLine) && loss.Deleted != s.Topic, r)
	return nil
}

func (t *transactions) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := t.readRestored(c, t.Topic); err != nil {
		return err
	}
	check.Stream{Compacted: t.Has(plan.Compaction)}.CheckRestored(t.History.Of(t.Topic), loss, r)
	producer := *c
	producer.topic, producer.machine = t.topic, "producer1" // the transactional id of an old producer
	kafka := producer.connect(producer.transactionOptions()...)
	defer kafka.Close()
	return producer.transaction(kafka)
}

func (p *pipeline) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := errors.Join(p.readRestored(c, p.Topic), p.readRestored(c, p.output()), p.readOffsets(c)); err != nil {
		return err
	}
	input, output := p.History.Of(p.Topic), p.History.Of(p.output())
	check.Stream{}.CheckRestored(input, loss, r)
	check.Stream{}.CheckRestored(output, loss, r)
	check.RestoredOffsets(input, loss, false, r)
	check.RestoredCopies(input, output, loss, r)
	return nil
}

func (r *registers) CheckRestored(c *Client, loss check.Loss, report *check.Report) error {
	if err := errors.Join(r.readRestored(c, r.Topic), r.readOffsets(c)); err != nil {
		return err
	}
	check.RestoredOffsets(r.History.Of(r.Topic), loss, true, report)
	return nil
}

func (q *queueWork) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := q.sendOne(c); err != nil {
		return err
	}
	if err := q.endRules(c); err != nil {
		return err
	}
	for group := range q.groups() {
		if err := q.empty(c, group, false); err != nil {
			return err
		}
	}
	if err := c.Await("read the dead letters of "+q.Topic, func(ctx context.Context) error { return q.noteDeaths(ctx, c) }); err != nil {
		return err
	}
	q.promise().CheckRestored(q.History.Of(q.Topic), loss, r)
	return nil
}

// CheckRestored checks only the group without workers, because resets bring the messages of the
// other group back.
func (q *replay) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	if err := errors.Join(q.sendOne(c), q.empty(c, q.idleGroup(), false)); err != nil {
		return err
	}
	check.Queue{Groups: map[string][]string{q.idleGroup(): nil}}.CheckRestored(q.History.Of(q.Topic), loss, r)
	return nil
}

// sendOne sends a message that all groups want. It first lifts the limit that a step may have set.
func (q *queueWork) sendOne(c *Client) error {
	if err := OperatorOf(c.Kafka()).AlterConfigs(c.Ctx, q.Topic, map[string]*string{"max.message.bytes": nil}); err != nil {
		return err
	}
	e := history.Event{Op: history.Send, Topic: q.Topic, ID: c.newID(), Key: lastKey, Label: red, Offset: -1}
	r, call := c.recordOf(e), c.begin(e)
	r.Headers = append(r.Headers, queue.DeduplicationID(e.ID))
	result := c.queues().Send(c.Ctx, q.Topic, r)[0]
	return call.stored(result.Record.Partition, result.Record.Offset, result.Err)
}
