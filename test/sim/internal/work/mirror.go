package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/mirror"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// mirrorWork is a topic that `balsa mirror` copies from a second cluster, the source. The history has
// the sends to the source and the reads of the mirror under one name, so check.Stream compares them.
type mirrorWork struct {
	topic

	promoteAt    time.Duration // in the history; set by Start
	promoting    atomic.Bool   // a promotion has begun
	promoted     chan struct{} // closed when it has ended
	endPromotion sync.Once
	// stopSource belongs to Create, then to the client that restarts the source, then to Finish.
	stopSource func()
	copied     []int64 // by partition: the end of the copy; set by Finish

	mu     sync.Mutex // guards report
	report check.Report
}

func (m *mirrorWork) violate(kind check.Kind, format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.report.Add(kind, &history.Event{Topic: m.Topic, End: m.History.Now()}, format, args...)
}

func (m *mirrorWork) promotes() bool { return m.Has(plan.Planned) || m.Has(plan.Forced) }

// Create makes the mirror from a source whose log does not start at 0. It leaves a backlog, which
// compaction may thin out, for the load.
func (m *mirrorWork) Create(c *Client) error {
	m.stopSource, m.promoted = m.StartSource(), make(chan struct{})
	source := m.sourceClient(c)
	defer source.close()
	err := inOrder(
		func() error { return m.createSource(source) },
		func() error { return m.preload(source, 4) },
		func() error { return m.trim(source, true) },
		func() error { return m.catchUp(c, false) },
		func() error { return m.preload(source, 20) },
	)
	if m.Has(plan.Compaction) {
		c.sleep(3 * time.Second)
	}
	return err
}

func (m *mirrorWork) Start() {
	source, spared := m.source(), m.topic
	spared.spared = true
	if m.promotes() {
		m.promoteAt = m.History.Now() + m.Plan.Duration/4 + rand.N(m.Plan.Duration/2)
		if source.until = m.promoteAt - time.Second; m.Has(plan.Forced) {
			source.until = m.promoteAt + 2*time.Second
		}
		m.writers(1, "promoter", m.promoter)
		spared.writers(1, "producer", m.afterPromotion(produce))
		spared.writers(1, "transactor", m.afterPromotion(transact))
	}
	source.writers(1, history.Source+"-producer", produce)
	source.writers(2, history.Source+"-transactor", transact)
	source.writers(1, history.Source+"-operator", m.operateSource)
	if m.readers(1, "mirror", m.copy); m.Has(plan.TwoMirrors) {
		m.readers(1, "second-mirror", m.copy)
	}
	spared.readers(1, "reader", reader(m.Topic))
	spared.writers(1, "watcher", m.watchOffsets)
	spared.writers(1, "intruder", func(c *Client) {
		for c.loads(0) && c.sleep(rand.N(time.Second)) {
			if m.intrude(c) && !m.promoting.Load() {
				m.violate(check.Refused, "the mirror has taken a record of an ordinary producer")
			}
		}
	})
}

// command calls f with what one `balsa mirror` command has.
func (m *mirrorWork) command(c *Client, change func(*mirror.Config), f func(*mirror.Mirror) error) error {
	target, source := c.connect(), c.connect(kgo.SeedBrokers(SourceAddress))
	defer target.Close()
	defer source.Close()
	config := mirror.Config{
		Source: source, Target: target, Address: SourceAddress,
		Replicas: int16(m.Plan.Replicas), SkipDeleted: m.Has(plan.Overtaken),
	}
	change(&config)
	command := mirror.New(config)
	err := f(command)
	if err != nil {
		err = fmt.Errorf("%w: %+v", err, command.Report())
	}
	c.note(history.Event{Op: history.Other, Topic: m.Topic, Offset: -1, Label: fmt.Sprint("command ends: ", err)})
	return err
}

// copy runs `balsa mirror run` again and again. Most runs are interrupted.
func (m *mirrorWork) copy(c *Client) {
	limit := func(config *mirror.Config) {
		if !m.Has(plan.Large) {
			config.Rate = pick[int64](0, 0, 20<<10)
		}
	}
	for ended := false; !ended && c.Ctx.Err() == nil; c.sleep(rand.N(time.Second)) {
		lasts := time.Hour
		if c.loads(0) {
			lasts = rand.N(m.Plan.Duration)
		}
		ctx, cancel := context.WithTimeout(c.Ctx, lasts)
		ended = m.command(c, limit, func(command *mirror.Mirror) error { return command.Run(ctx, false) }) == nil
		cancel()
	}
}

// catchUp runs `balsa mirror run --once`.
func (m *mirrorWork) catchUp(c *Client, skipDeleted bool) error {
	return c.Await("copy "+m.Topic, func(ctx context.Context) error {
		return m.command(c, func(config *mirror.Config) { config.SkipDeleted = skipDeleted },
			func(command *mirror.Mirror) error { return command.Run(ctx, true) })
	})
}

// promote runs `balsa mirror promote --execute`.
func (m *mirrorWork) promote(ctx context.Context, c *Client, forced bool) error {
	loseSource := func(config *mirror.Config) {
		if forced {
			config.Source = nil
		}
	}
	return m.command(c, loseSource, func(command *mirror.Mirror) error {
		options := mirror.PromoteOptions{Execute: true, Force: forced, Quiet: time.Second, Wait: 10 * time.Second}
		_, err := command.Promote(ctx, options)
		return err
	})
}

// promoter repeats the promotion until it succeeds. It interrupts the first attempts.
func (m *mirrorWork) promoter(c *Client) {
	c.sleep(m.promoteAt - c.History.Now())
	m.promoting.Store(true)
	for limit := 4*m.Plan.Settings.Latency + rand.N(50*time.Millisecond); c.Ctx.Err() == nil; {
		ctx, cancel := context.WithTimeout(c.Ctx, limit)
		err := m.promote(ctx, c, m.Has(plan.Forced))
		if cancel(); err == nil && c.Ctx.Err() == nil {
			m.endPromotion.Do(func() { close(m.promoted) })
			return
		}
		limit = min(4*limit, time.Minute)
		c.sleep(rand.N(200 * time.Millisecond))
	}
}

func (m *mirrorWork) afterPromotion(f func(*Client)) func(*Client) {
	return func(c *Client) {
		select {
		case <-m.promoted:
			f(c)
		case <-c.Ctx.Done():
		}
	}
}

// intrude sends one record with a new producer, whose id a producer of the source may have had. It
// reports whether the record was acknowledged.
func (m *mirrorWork) intrude(c *Client) bool {
	kafka := c.connect(c.producerOptions()...)
	defer kafka.Close()
	r, e := c.newRecord()
	call, answer := c.begin(e), make(chan error, 1)
	kafka.Produce(c.Ctx, r, func(_ *kgo.Record, err error) { answer <- err })
	select {
	case err := <-answer:
		return err == nil && call.stored(r.Partition, r.Offset, nil) == nil
	case <-time.After(3 * time.Second):
		return false
	}
}

// watchOffsets checks that the copied offsets of the work's group are never beyond the copied records.
func (m *mirrorWork) watchOffsets(c *Client) {
	for c.loads(0) && c.sleep(m.Pace) {
		ctx, cancel := context.WithTimeout(c.Ctx, requestTimeout)
		committed, _ := c.Admin().FetchOffsets(ctx, m.Topic)
		ends, _ := c.Admin().ListEndOffsets(ctx, m.Topic)
		cancel()
		committed.Each(func(o kadm.OffsetResponse) {
			if end, ok := ends.Lookup(m.Topic, o.Partition); ok && o.Err == nil && end.Err == nil && o.At > end.Offset {
				m.violate(check.Skipped, "the group has offset %d in partition %d, which ends at %d",
					o.At, o.Partition, end.Offset)
			}
		})
	}
}

// awaitOffsets waits until the work's group has the same offsets in both clusters.
func (m *mirrorWork) awaitOffsets(c, source *Client) error {
	return c.Await("the offsets of group "+m.Topic+" are not copied", func(ctx context.Context) error {
		want, err := source.Admin().FetchOffsets(ctx, m.Topic)
		got, failed := c.Admin().FetchOffsets(ctx, m.Topic)
		err = errors.Join(err, failed)
		want.Each(func(o kadm.OffsetResponse) {
			if copied, ok := got.Lookup(m.Topic, o.Partition); !ok || copied.At != o.At {
				err = errors.Join(err, fmt.Errorf("partition %d has %d, and not %d", o.Partition, copied.At, o.At))
			}
		})
		return err
	})
}

func (m *mirrorWork) Operate(*Client, plan.Step) bool { return false }

func (m *mirrorWork) Finish(c *Client) error {
	defer func() { m.stopSource() }()
	source := m.sourceClient(c)
	defer source.close()
	writer := source
	if m.promotes() {
		writer = c
	}
	return inOrder(
		func() error { return m.seal(writer, m.Topic) },
		func() error { return m.awaitReaders(c, m.Topic, "") },
		func() error {
			if m.Has(plan.Forced) {
				return nil
			}
			return m.awaitOffsets(c, source)
		},
		func() error { return m.readAll(c, m.Topic) },
		func() error { return m.compare(c, source, !m.Has(plan.Forced)) },
	)
}

func (m *mirrorWork) Check(r *check.Report) {
	events := m.History.Of(m.Topic)
	if m.Has(plan.Forced) {
		events = check.CutAt(events, m.copied)
	}
	*r = append(*r, m.report...)
	check.Stream{Compacted: m.Has(plan.Compaction)}.Check(events, r)
}

// CheckRestored checks that the topic has all that was read in time. A mirror must still refuse
// producers, catch up with the source, and be promoted.
func (m *mirrorWork) CheckRestored(c *Client, loss check.Loss, r *check.Report) error {
	defer m.StartSource()()
	defer func() { *r = append(*r, m.report...) }()
	target, source := newClient(c.Ctx, m.topic, c.Name, c.dial), m.sourceClient(c)
	defer target.close()
	defer source.close()
	copying, err := m.checkRestoredEnds(target, loss)
	if err != nil {
		return err
	}
	if copying && m.intrude(target) {
		m.violate(check.Refused, "the restored mirror has taken a record of an ordinary producer")
	}
	if copying {
		if err := m.catchUp(target, true); err != nil {
			return err
		}
	}
	promote := func(ctx context.Context) error { return m.promote(ctx, target, true) }
	return inOrder(
		func() error { return c.Await("promote "+m.Topic, promote) },
		func() error { return m.readRestored(target, m.Topic) },
		func() error { return m.compare(target, source, copying) },
	)
}
