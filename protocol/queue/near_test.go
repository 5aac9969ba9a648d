package queue

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A busy member asks the broker of this process first most times. The calls of a slow worker go round.
func TestLeadersAreAskedRoundRobin(t *testing.T) {
	for _, c := range []struct {
		near  int
		pause time.Duration
		want  [3]int
	}{{-1, 0, [3]int{4, 4, 4}}, {1, 0, [3]int{1, 10, 1}}, {1, time.Second, [3]int{4, 4, 4}}} {
		var r rotations
		var first [3]int
		now := time.Unix(1_700_000_000, 0)
		for range 12 {
			first[r.first(rotationKey{"q", "g"}, 3, c.near, now)]++
			now = now.Add(c.pause)
		}
		if first != c.want {
			t.Errorf("%+v: the leaders were first %v times", c, first)
		}
	}
}

// A worker that receives now and then is a new member each time. It gets the messages of every
// leader, although the first one always has some.
func TestNewMembersAskEveryLeader(t *testing.T) {
	q := newQueue(t, nil)
	for _, near := range []int32{-1, 0} {
		queues, first := New(q.client), map[int32]bool{}
		queues.near = near
		for range 400 {
			m, err := queues.Join(t.Context(), MemberConfig{Queue: "q", Group: "g"})
			if err != nil {
				t.Fatal(err)
			}
			first[m.leaders()[0].node] = true
		}
		if len(first) != 3 {
			t.Errorf("with broker %d in this process, only the leaders %v are ever first", near, first)
		}
	}
}

func TestMessagesStayNear(t *testing.T) {
	q := topic{name: "q"}
	for partition, leader := range []int32{1, 2, -1, 2} {
		q.partitions = append(q.partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(partition), Leader: leader})
	}
	for near, want := range map[int32][]int32{-1: {0, 1, 3}, 2: {1, 3}, 3: {0, 1, 3}} {
		r := &sendRound{Queues: &Queues{near: near}}
		if got := r.led(q); !slices.Equal(got, want) {
			t.Errorf("with broker %d in this process, messages go to the partitions %v, want %v", near, got, want)
		}
	}
}
