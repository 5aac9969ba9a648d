package mirror

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestGroupOffsets(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a", "b", "c", "d")
		w.commit(w.source, "connect-sink", "t", 2, "stream time")
		w.commit(w.source, "beyond", "t", 99, "")
		w.commit(w.source, "moved", "t", 1, "")
		w.copyOnce()
		w.want("a copied offset", w.committed("connect-sink", "t"), "2/-1/stream time")
		w.want("one beyond the end", w.committed("beyond", "t"), "4/-1/")

		w.commit(w.source, "connect-sink", "t", 0, "")
		w.commit(w.target, "moved", "t", 3, "own")
		w.copyOnce()
		w.want("after a reset at the source", w.committed("connect-sink", "t"), "0/-1/")
		w.want("a group that has read in the target", w.committed("moved", "t"), "3/1/own")
		w.ok(kadm.NewClient(w.source).DeleteGroup(w.ctx, "beyond"))
		w.copyOnce()
		w.wantText(w.told(), "group moved has read further in the target", "keep their offsets in the target: beyond")
		w.wantObstacles(w.mirror(), execute, "groups have read further in the target than at the source: moved;")
	})
}

func TestAllOfManyGroupsArrive(t *testing.T) {
	withBalsa(t, func(w *world) {
		const groups = 2*groupsAtOnce + 1
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		for i := range groups {
			w.commit(w.source, fmt.Sprint("g", i), "t", 1, "")
		}
		w.copyOnce()
		for i := range groups {
			w.want(fmt.Sprint("group ", i), w.committed(fmt.Sprint("g", i), "t"), "1/-1/")
		}
	})
}

func TestOffsetsThatOnlyTheTargetHas(t *testing.T) {
	withBalsa(t, func(w *world) {
		for _, topic := range []string{"t", "u"} {
			w.create(w.source, topic, 1)
			w.produce(w.source, topic, 0, "a")
			w.commit(w.source, "again", topic, 1, "")
		}
		w.commit(w.source, "tried", "u", 1, "")
		w.copyOnce()
		w.ok(kadm.NewClient(w.source).DeleteOffsets(w.ctx, "again", kadm.TopicsSet{"t": {0: {}}}))
		w.commit(w.target, "tried", "t", 1, "")
		w.wantObstacles(w.mirror(), execute, "groups have read further in the target than at the source: tried;")
		w.wantText(w.told(), "group again keeps offsets in the target that the source does not have, in: t")
	})
}

func TestPromoteNamesOffsetsBeyondTheEnd(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "at", "t", 1, "")
		w.commit(w.source, "beyond", "t", 2, "")
		w.copyOnce()
		w.ok(w.mirror().Promote(w.ctx, execute))
		w.wantText(w.told(), "and go on at that end: beyond]")
	})
}

// A consumer that assigns its partitions itself is no member. Another command copies its offsets meanwhile.
func TestPromoteWaitsForCommitsWithoutMembers(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a")
		w.commit(w.source, "g", "t", 0, "")
		w.start(w.mirror())
		time.Sleep(time.Second)
		committing, stop := context.WithCancel(w.ctx)
		defer stop()
		go func() {
			for at := int64(0); committing.Err() == nil; at = 1 - at {
				offsets := kadm.Offsets{"t": {0: {Topic: "t", At: at}}}
				_, _ = kadm.NewClient(w.source).CommitOffsets(committing, "g", offsets)
				time.Sleep(5 * time.Second)
			}
		}()
		o := PromoteOptions{Execute: true, Quiet: 10 * time.Second, Wait: time.Minute}
		w.wantObstacles(w.mirror(), o, "groups have just committed at the source, so stop their consumers: g")
		stop()
		w.ok(w.mirror().Promote(w.ctx, o))
	})
}

func TestStatusSaysWhyOffsetsAreNotCopied(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1)
		w.produce(w.source, "t", 0, "a", "b")
		w.copyOnce()
		early := w.client(targetAddress, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
		early.PollRecords(w.ctx, 1)
		w.commit(w.source, "g", "t", 2, "")
		w.wantText(w.status().Problems, "group g has read further at the source, but has members in the target")
		early.Close()
		w.want("without the members", w.status().Problems, "[]")
		w.want("status has copied", w.committed("g", "t"), "none")
	})
}
