package mirror

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
	"balsa/server/config"
)

func (w *world) deleteBefore(topic string, offset int64) {
	w.Helper()
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	deleted, err := kadm.NewClient(w.source).DeleteRecords(w.ctx, before)
	w.must(errors.Join(err, deleted.Error()))
}

func TestCopyKeepsOffsetsAndTransactions(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "pay", 1)
		w.produce(w.source, "pay", 0, "deleted", "plain")
		w.transaction("a", "pay", "aborted")(kgo.TryAbort)
		w.transaction("b", "pay", "committed")(kgo.TryCommit)
		end := w.transaction("c", "pay", "open")
		w.produce(w.source, "pay", 0, "behind")
		w.deleteBefore("pay", 1)
		w.copyOnce()
		w.want("with an open transaction", w.copied("pay"), "[1:plain 4:committed]")

		end(kgo.TryCommit)
		w.deleteBefore("pay", 4)
		w.copyOnce()
		w.want("after its commit", w.copied("pay"), "[4:committed 6:open 7:behind]")
		err := w.target.ProduceSync(w.ctx, &kgo.Record{Topic: "pay"}).FirstErr()
		if !errors.Is(err, kerr.PolicyViolation) {
			w.Errorf("an ordinary write: %v", err)
		}
	})
}

func TestRunFollowsTopicsPartitionsAndConfigs(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.source = w.startNode(sourceAddress, func(c *config.Config) { c.RetentionMs = 7776000000 })
		m := w.mirror(func(c *Config) { c.Topics.Exclude = []string{"tmp-*"} })
		stop := w.start(m)
		w.create(w.source, "late", 1, "segment.ms=1000000", "flush.messages=1000")
		w.create(w.source, "tmp-1", 1)
		w.create(w.source, "jobs", 1, "cleanup.policy=ack")
		time.Sleep(2 * refreshInterval)
		w.want("configs", w.configs("late", "retention.ms", "segment.ms", "flush.messages"), "[7776000000 1000000 1]")

		admin := kadm.NewClient(w.source)
		w.ok(admin.UpdatePartitions(w.ctx, 2, "late"))
		w.ok(admin.AlterTopicConfigs(w.ctx, []kadm.AlterConfig{
			{Name: "cleanup.policy", Value: new("compact")}, {Name: "segment.ms", Op: kadm.DeleteConfig},
		}, "late"))
		w.produce(w.client(sourceAddress), "late", 1, "second")
		time.Sleep(configsInterval + 2*refreshInterval)
		w.want("the new partition", w.read(targetAddress, "late", 1), "[0:second]")
		w.want("later configs", w.configs("late", "cleanup.policy", "segment.ms"), "[compact 604800000]")
		w.want("report", summary(m.Report()), "[late:caught up:0]")
		w.wantText(w.told(), "queues are not copied", "jobs", "passwords", "late: cleanup.policy is now compact")
		if err := stop(); !errors.Is(err, context.Canceled) {
			w.Error(err)
		}
	})
}

func TestTwoCommandsAtOnceAndLostRequests(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		requests := 0
		first, second := w.mirror(), w.mirror()
		w.start(first)
		w.start(second)
		time.Sleep(time.Second)
		w.setFilter(func(string, kmsg.Key) (arrives, answered bool) {
			requests++
			return requests%23 != 0, requests%17 != 0
		})
		for i := range 200 {
			w.produce(w.source, "t", 0, fmt.Sprint(i))
			time.Sleep(50 * time.Millisecond)
		}
		w.setFilter(nil)
		time.Sleep(3 * refreshInterval)
		w.want("records", w.copied("t"), fmt.Sprint(w.read(sourceAddress, "t", 0)))
		w.want("problems", append(first.Report().Problems, second.Report().Problems...), "[]")
	})
}

func TestOnceGivesUpOnWritesThatAlwaysFail(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) { return key != kmsg.Produce, true })
		ctx, cancel := context.WithTimeout(w.ctx, 2*patience)
		defer cancel()
		if err := w.mirror().Run(ctx, true); !errors.Is(err, ErrIncomplete) {
			w.Error(err)
		}
	})
}

func TestNodeWithOlderMetadata(t *testing.T) {
	m := New(Config{})
	m.source = &view{cluster: "s"}
	source := mirroring.Source{Cluster: "s"}
	stale := &topic{
		name: "t", cluster: "s", configsRead: time.Now(), progress: []*progress{{}, {}},
		source: &described{leaders: make([]leader, 2)},
		target: &described{leaders: make([]leader, 1), mirror: &mirroring.Topic{Source: source}},
	}
	if m.judge(stale, nil); len(stale.progress) != 1 || !stale.flows() || stale.hasAll() {
		t.Errorf("%d partitions, problem %v", len(stale.progress), stale.problem)
	}
}

func TestRateHolds(t *testing.T) {
	withBalsa(t, func(w *world) {
		const rate, records = 100_000, 100
		w.create(w.source, "t", 2)
		for i := range int32(records) {
			value := make([]byte, 20_000)
			rand.Read(value)
			w.produce(w.source, "t", i%2, string(value[:10_000]))
		}
		began := time.Now()
		m := w.mirror(func(c *Config) { c.Rate, c.Topics.Include = rate, []string{"t"} })
		w.must(m.Run(w.ctx, true))
		if got := float64(m.Report().Bytes) / time.Since(began).Seconds(); got < 0.9*rate || got > 1.1*rate {
			w.Errorf("%.0f bytes per second, want %d", got, rate)
		}
	})
}

func TestRateBelowTheSizeOfABatch(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		producer := w.client(sourceAddress, kgo.ProducerBatchCompression(kgo.NoCompression()))
		large := string(make([]byte, 50_000))
		w.produce(producer, "t", 0, large, large, large)
		m := w.mirror(func(c *Config) { c.Rate = 1000 })
		w.start(m)
		time.Sleep(5 * time.Minute)
		w.want("records", m.Report().Records, "3")
	})
}

// A partition whose batch exceeds its share of a fetch must not starve beside busy ones.
func TestLargeBatchIsCopiedBesideBusyPartitions(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 3, "max.message.bytes=20000000")
		producer := w.client(sourceAddress,
			kgo.ProducerBatchMaxBytes(20<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
		w.produce(producer, "t", 1, string(make([]byte, 5<<20)))
		m := w.mirror()
		w.start(m)
		for range 100 {
			w.produce(w.source, "t", 0, "a")
			w.produce(w.source, "t", 2, "c")
			time.Sleep(10 * time.Millisecond)
		}
		if bytes := m.Report().Bytes; bytes < 10<<20 {
			w.Errorf("only %d bytes are copied", bytes)
		}
	})
}

func TestRecordsDeletedBeforeTheCopyStopThePartition(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 2)
		w.produce(w.source, "t", 0, "a")
		w.copyOnce()
		w.produce(w.source, "t", 0, "missed", "c")
		w.produce(w.source, "t", 1, "other")
		w.deleteBefore("t", 2)
		w.wantIncomplete("t/0: the source has deleted records from offset 1 on before they were copied")
		w.want("the stopped partition", w.copied("t"), "[0:a]")
		w.want("the other one", w.read(targetAddress, "t", 1), "[0:other]")
		w.want("status", summary(w.status()), "[t:stopped:?]")

		w.copyOnce(func(c *Config) { c.SkipDeleted = true })
		w.want("after the skip", w.copied("t"), "[2:c]")
		w.wantText(w.told(), "t/0: offsets 1 to 1 are skipped")
	})
}

func TestEmptyCopyNoticesDeletedRecords(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.copyOnce()
		w.produce(w.source, "t", 0, "missed", "b")
		w.deleteBefore("t", 1)
		w.wantIncomplete("deleted records from offset 0 on")
	})
}

// wantIncomplete copies once, and expects a problem that needs an operator.
func (w *world) wantIncomplete(reason string, changes ...func(*Config)) {
	w.Helper()
	m := w.mirror(changes...)
	if err := m.Run(w.ctx, true); !errors.Is(err, ErrIncomplete) {
		w.Errorf("the copy ends with %v", err)
	}
	if problems := m.Report().Problems; len(problems) != 1 || !problems[0].Stopped {
		w.Errorf("problems: %#v", problems)
	}
	w.wantText(m.Report().Problems, reason)
}

func TestCopyOutlivesItsSourceTopic(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "old")
		m := w.mirror()
		w.start(m)
		time.Sleep(time.Second)
		w.ok(kadm.NewClient(w.source).DeleteTopic(w.ctx, "t"))
		time.Sleep(2 * refreshInterval)
		w.wantText(m.Report().Problems, "t: the source no longer has this topic")

		w.create(w.source, "t", 1)
		w.produce(w.client(sourceAddress), "t", 0, "new", "newer")
		time.Sleep(2 * refreshInterval)
		w.wantText(m.Report().Problems, "t: the topic was deleted and made anew", "only the copy may have the old")
		w.wantText(w.status(func(c *Config) { c.Address = "twin:9092" }).Problems,
			"t: the mirror was made from "+sourceAddress+"; if that is the same cluster, the topic was deleted")
		w.want("the copy", w.copied("t"), "[0:old]")

		w.ok(kadm.NewClient(w.target).DeleteTopic(w.ctx, "t"))
		time.Sleep(2 * refreshInterval)
		w.want("after the remedy", w.copied("t"), "[0:new 1:newer]")
		w.want("problems", m.Report().Problems, "[]")
	})
}

func TestOrdinaryTopicIsNeverOverwritten(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.create(w.target, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "g", "t", 1, "")
		w.wantIncomplete("t: the target has a topic of this name that is no mirror")
		w.want("records and offset", fmt.Sprint(w.copied("t"), w.committed("g", "t")), "[]none")
	})
}

// backwards makes the target the source.
func backwards(c *Config) { c.Source, c.Target, c.Address = c.Target, c.Source, targetAddress }

func TestMirrorInTheOtherDirection(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.copyOnce()
		w.wantIncomplete("are --from and --brokers swapped?", backwards)

		w.ok(w.mirror().Promote(w.ctx, execute))
		w.ok(kadm.NewClient(w.source).DeleteTopic(w.ctx, "t"))
		w.copyOnce(backwards)
		w.want("problems of the promoted topic", w.status().Problems, "[]")
	})
}

func TestSourceThatIsAMirrorMustBePromotedFirst(t *testing.T) {
	withBalsa(t, func(w *world) {
		const firstAddress = "127.0.0.1:3"
		first := w.startNode(firstAddress)
		upstream := func(c *Config) { c.Source, c.Target, c.Address = first, c.Source, firstAddress }
		w.create(first, "t", 1)
		w.copyOnce(upstream)
		w.copyOnce()
		w.produce(first, "t", 0, "a")
		w.wantObstacles(w.mirror(), execute, "t: the source's topic is a mirror too")
		w.ok(w.mirror(upstream).Promote(w.ctx, execute))
		w.ok(w.mirror().Promote(w.ctx, execute))
		w.want("the copy", w.copied("t"), "[0:a]")
	})
}

func TestRunRefuses(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.wantText(w.mirror(func(c *Config) { c.Source = w.target }).Run(w.ctx, true), "the same cluster")
		if err := w.mirror(only("typo")).Run(w.ctx, true); !errors.Is(err, ErrNoTopics) {
			w.Error(err)
		}
		w.create(w.source, "t", 1)
		w.wantIncomplete("t: create the mirror", func(c *Config) { c.Replicas = 3 })
		w.wantIncomplete("the source has no stream that matches typo", only("t", "typo"))
	})
}

func TestStatusNeverTakesUnknownForZero(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.copyOnce()
		time.Sleep(time.Minute)
		w.want("idle", summary(w.status()), "[t:caught up:0]")

		w.produce(w.source, "t", 0, "b", "c")
		w.create(w.source, "new", 1)
		r := w.status()
		w.want("behind", summary(r), "[new:missing:? t:behind:2]")
		w.wantAges(r.Topics[1], time.Minute)
		w.want("status has copied", w.copied("t"), "[0:a]")
		w.want("without the source", summary(w.status(withoutSource)), "[t:unknown:?]")
		w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) { return key != kmsg.Fetch, true })
		w.want("without fetches", summary(w.status(only("t"))), "[t:unknown:?]")
	})
}

func TestOutageOfTheSourceIsShownAndEnds(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		m := w.mirror()
		w.start(m)
		time.Sleep(2 * offsetsInterval)
		w.setFilter(func(address string, _ kmsg.Key) (arrives, answered bool) { return address != sourceAddress, true })
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "g", "t", 1, "")
		time.Sleep(time.Minute)
		r := m.Report()
		w.want("during it", summary(r), "[t:unknown:?]")
		w.wantAges(r.Topics[0], time.Minute)
		w.setFilter(nil)
		time.Sleep(time.Minute)
		w.want("after it", fmt.Sprint(summary(m.Report()), m.Report().Problems), "[t:caught up:0] []")
		w.want("the group", w.committed("g", "t"), "1/-1/")
	})
}

// wantAges expects that records and offsets have been out of date for some time, or a little longer.
func (w *world) wantAges(t TopicReport, age time.Duration) {
	w.Helper()
	for _, seconds := range []float64{*t.LagSeconds, *t.OffsetsAge} {
		if seconds < age.Seconds() || seconds > (age+2*offsetsInterval).Seconds() {
			w.Errorf("%v s behind, offsets %v s old; want %v", *t.LagSeconds, *t.OffsetsAge, age)
		}
	}
}

func TestABlockedRemarkHoldsUpNothingElse(t *testing.T) {
	var m *Mirror
	m = New(Config{Notify: func(text string) {
		if !m.mu.TryLock() {
			t.Fatal("Notify runs under the main mutex")
		}
		m.mu.Unlock()
		m.tell("%s", text) // as each refresh repeats its remarks
	}})
	m.tell("a remark")
}
