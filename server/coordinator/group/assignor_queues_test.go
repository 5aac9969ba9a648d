package group

import (
	"fmt"
	"testing"
)

func TestEveryMemberGetsAllPartitionsOfAQueue(t *testing.T) {
	queue, stream := topicID{1}, topicID{2}
	for members, want := range map[int]int{3: 6, maxQueueMembers: 6, maxQueueMembers + 1: 1} {
		in := simpleInput{partitions: assignment{queue: {0, 1, 2, 3, 4, 5}, stream: {0, 1, 2}}}
		for i := range members {
			in.members = append(in.members, assignorMember{id: fmt.Sprint(i), topics: []topicID{queue, stream}})
		}
		first := assignShares(in, func(id topicID) bool { return id == queue })[0]
		if len(first[queue]) != want || len(first[stream]) == 3 {
			t.Errorf("one of %d members gets %v, want %d partitions of the queue", members, first, want)
		}
	}
}
