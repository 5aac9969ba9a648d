package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

var execute = PromoteOptions{Execute: true, Quiet: time.Second, Wait: 20 * time.Second}

// wantObstacles expects that a promotion is refused, and that the topic t is still a mirror.
func (w *world) wantObstacles(m *Mirror, o PromoteOptions, parts ...string) {
	w.Helper()
	p, err := m.Promote(w.ctx, o)
	if !errors.Is(err, ErrObstacles) {
		w.Fatalf("the promotion ends with %v: %+v", err, p)
	}
	w.wantText(p.Obstacles, parts...)
	if w.target.ProduceSync(w.ctx, &kgo.Record{Topic: "t"}).FirstErr() == nil {
		w.Error("the topic takes writes")
	}
}

func TestPromoteWaitsForTheSource(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.copyOnce()
		w.produce(w.source, "t", 0, "a")
		w.wantObstacles(w.mirror(), PromoteOptions{}, "t/0: the copy lacks 1 record")
		w.want("a dry run has copied", w.copied("t"), "[]")

		end := w.transaction("x", "t", "b")
		w.wantObstacles(w.mirror(), execute, "t/0: a transaction is open at the source")
		end(kgo.TryCommit)

		consumer := w.client(sourceAddress, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
		w.must(consumer.CommitRecords(w.ctx, consumer.PollRecords(w.ctx, 1).Records()...))
		w.wantObstacles(w.mirror(), execute, "groups have members at the source", ": g")
		consumer.Close()

		writing, stop := context.WithCancel(w.ctx)
		go func() {
			for ; writing.Err() == nil; time.Sleep(700 * time.Millisecond) {
				w.source.ProduceSync(w.ctx, &kgo.Record{Topic: "t"})
			}
		}()
		w.wantObstacles(w.mirror(), execute, "t: somebody has just written at the source")
		time.AfterFunc(5*time.Second, stop)
		p, err := w.mirror().Promote(w.ctx, execute)
		w.must(err)
		w.want("promotion", *p, "{[t] [] true true [] 0 []}")
		w.want("records", w.copied("t"), fmt.Sprint(w.read(sourceAddress, "t", 0)))
		w.wantText(w.committed("g", "t"), "1/-1/")
		w.want("the note", w.committed(mirroring.NotesGroup, "t"), "none")
	})
}

func TestPromotionEndsTheCopyAndNamesForgottenWriters(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.create(w.source, "u", 1)
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "g", "t", 0, "")
		done := make(chan error, 1)
		go func() { done <- w.mirror().Run(w.ctx, false) }()
		time.Sleep(time.Second)
		w.ok(w.mirror(only("t")).Promote(w.ctx, execute))
		w.produce(w.source, "t", 0, "forgotten")
		w.produce(w.source, "u", 0, "b")
		// Both producers have the first id of their cluster, and the same sequence number.
		w.produce(w.target, "t", 0, "new")
		time.Sleep(2 * refreshInterval)
		w.commit(w.source, "g", "t", 2, "")
		time.Sleep(2 * offsetsInterval)
		w.want("records", fmt.Sprint(w.copied("t"), w.copied("u"), w.committed("g", "t")), "[0:a 1:new] [0:b]0/-1/")
		r := w.status()
		w.want("status", summary(r), "[t:promoted:1 u:caught up:0]")
		w.wantText(r.Problems, "t: the source has 1 record that the target lacks")

		w.ok(w.mirror(only("u")).Promote(w.ctx, execute))
		w.must(<-done)
		w.want("the notes", w.committed(mirroring.NotesGroup, "t")+w.committed(mirroring.NotesGroup, "u"), "nonenone")
	})
}

func TestPromoteNeedsTheOffsetsOfGroupsWithMembersInTheTarget(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a", "b")
		w.copyOnce()
		early := w.client(targetAddress, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
		early.PollRecords(w.ctx, 1)
		w.commit(w.source, "g", "t", 2, "")
		w.wantObstacles(w.mirror(), execute, "group g has read further at the source, but has members in the target")
		early.Close()
		w.ok(w.mirror().Promote(w.ctx, execute))
		w.want("the offset", w.committed("g", "t"), "2/-1/")
	})
}

func TestRunLeavesTheOffsetsOfAPromotedTopicAlone(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a", "b")
		w.commit(w.source, "g", "t", 1, "")
		w.start(w.mirror())
		time.Sleep(refreshInterval + 2*refreshPause) // its next round of offsets comes before its next refresh
		w.must(w.mirror().markPromoted(w.ctx, []string{"t"}))
		reset := newCommit("g")
		reset.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", TopicID: w.topicID("t")}}
		reset.Topics[0].Partitions = append(reset.Topics[0].Partitions, newOffset(0, 2, ""))
		w.must(commit(w.ctx, w.target, reset))
		time.Sleep(2 * offsetsInterval)
		w.want("the offset", w.committed("g", "t"), "2/-1/")
	})
}

func (w *world) topicID(name string) [16]byte {
	v, err := readView(w.ctx, w.target, Selection{})
	w.must(err)
	return v.topics[name].id
}

func TestOnlyDeletedMirrorsAreCopiedAgain(t *testing.T) {
	withBalsa(t, func(w *world) {
		for _, topic := range []string{"t", "u", "v"} {
			w.create(w.source, topic, 1)
		}
		m := w.mirror()
		w.start(m)
		time.Sleep(time.Second)
		w.ok(w.mirror(only("t", "u")).Promote(w.ctx, execute))
		time.Sleep(2 * refreshInterval)
		w.ok(kadm.NewClient(w.target).DeleteTopics(w.ctx, "u", "v"))
		time.Sleep(2 * refreshInterval)
		w.want("topics", summary(m.Report()), "[t:promoted:? v:caught up:0]")
	})
}

func TestPromoteWithoutTheSource(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.transaction("x", "t", "open")
		w.produce(w.source, "t", 0, "b")
		w.copyOnce()
		time.Sleep(time.Minute)
		w.wantObstacles(w.mirror(withoutSource), execute,
			"the source is not reachable", "(1m0s ago) may be missing", "1 open transaction")
		w.setFilter(func(address string, _ kmsg.Key) (arrives, answered bool) { return address != sourceAddress, true })
		p, err := w.mirror().Promote(w.ctx, PromoteOptions{Execute: true, Force: true})
		if w.must(err); !p.Executed || p.Aborted != 1 {
			w.Errorf("%+v", p)
		}
		w.produce(w.target, "t", 0, "new")
		w.want("records", w.copied("t"), "[0:a 2:b 4:new]")
	})
}

func TestForceCopiesWhatItCan(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.copyOnce()
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "g", "t", 1, "")
		w.transaction("x", "t", "open")
		p, err := w.mirror().Promote(w.ctx, PromoteOptions{Execute: true, Force: true, Wait: time.Minute})
		w.must(err)
		w.wantText(p.Obstacles, "a transaction is open")
		w.want("records and offset", fmt.Sprint(w.copied("t"), w.committed("g", "t")), "[0:a]1/-1/")
	})
}

// TestPromoteCut kills a promotion before and after each of its requests. A topic that takes writes then
// must be complete, and a second promotion must finish the work.
func TestPromoteCut(t *testing.T) {
	for _, delivered := range []bool{false, true} {
		t.Run(fmt.Sprint("delivered=", delivered), func(t *testing.T) {
			t.Parallel()
			step := 1
			if testing.Short() {
				step = 5
			}
			// Requests of different kinds change their order from run to run, so each kind is counted alone.
			var uncut map[kmsg.Key]int
			inWorld(t, func(w *world) { uncut = w.cutPromotion(0, 0, delivered) })
			var cut []kmsg.Key
			for _, key := range slices.Sorted(maps.Keys(uncut)) {
				for at, more := 1, true; more && !t.Failed(); at += step {
					inWorld(t, func(w *world) { more = w.cutPromotion(key, at, delivered)[key] >= at })
					if more {
						cut = append(cut, key)
					}
				}
			}
			t.Log(len(cut), "cuts")
			for _, key := range []kmsg.Key{kmsg.Produce, kmsg.OffsetCommit, kmsg.IncrementalAlterConfigs} {
				if !slices.Contains(cut, key) {
					t.Errorf("no %s was cut", key.Name())
				}
			}
		})
	}
}

// cutPromotion cuts the request number at of a kind, or none if at is 0. It returns the numbers of requests.
func (w *world) cutPromotion(cut kmsg.Key, at int, delivered bool) map[kmsg.Key]int {
	w.source = w.startNode(sourceAddress)
	topics := []string{"t", "u"}
	for _, topic := range topics {
		w.create(w.source, topic, 1)
		w.produce(w.source, topic, 0, "a")
	}
	w.copyOnce()
	for _, topic := range topics {
		w.transaction("x", topic, "aborted")(kgo.TryAbort)
		w.produce(w.source, topic, 0, "b")
		w.commit(w.source, "g", topic, 4, "")
	}
	ctx, kill := context.WithCancel(w.ctx)
	defer kill()
	requests, wasCut := map[kmsg.Key]int{}, false
	w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) {
		if key == kmsg.ApiVersions {
			return true, true
		}
		if requests[key]++; key == cut && requests[key] == at {
			wasCut = true
			kill()
			return delivered, false
		}
		return !wasCut, !wasCut
	})
	_, err := w.mirror().Promote(ctx, PromoteOptions{Execute: true, Wait: time.Minute})
	time.Sleep(time.Second)
	w.setFilter(nil)
	wantComplete := func(topic string) {
		w.want(fmt.Sprint("after a cut at ", at, " ", cut.Name()),
			fmt.Sprint(w.copied(topic), w.committed("g", topic)), "[0:a 3:b]4/-1/")
	}
	for _, t := range w.status(withoutSource).Topics {
		if t.State == Promoted {
			wantComplete(t.Name)
		} else if err == nil {
			w.Errorf("the promotion reports success, but %s is %s", t.Name, t.State)
		}
	}
	w.ok(w.mirror().Promote(w.ctx, execute))
	for _, topic := range topics {
		wantComplete(topic)
		written, err := w.target.ProduceSync(w.ctx, &kgo.Record{Topic: topic}).First()
		w.must(err)
		w.want("the next offset", written.Offset, "4")
	}
	return requests
}
