//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// monitor follows __consumer_offsets in the same way as Burrow and kminion.
type monitor struct {
	t       *testing.T
	client  *kgo.Client
	offsets map[string]int64 // by group
}

// take reads the next records.
func (m *monitor) take(ctx context.Context) {
	fetches := m.client.PollFetches(ctx) // errors are ignored, because leaders change
	fetches.EachRecord(func(r *kgo.Record) {
		key, value := kmsg.NewOffsetCommitKey(), kmsg.NewOffsetCommitValue()
		if r.Key[1] > 1 {
			return // a group's membership
		}
		must(m.t, key.ReadFrom(r.Key))
		if r.Value == nil {
			delete(m.offsets, key.Group)
			return
		}
		must(m.t, value.ReadFrom(r.Value))
		m.offsets[key.Group] = value.Offset
	})
}

// TestMonitorsFollowOffsets checks that a monitor sees commits and deletions, also across restarts
// of the brokers.
func TestMonitorsFollowOffsets(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "watched", 1)
	adm := admin(t, c)
	m := &monitor{t, client(t, c, kgo.ConsumeTopics("__consumer_offsets"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), map[string]int64{}}
	want := map[string]int64{}
	for round := range int64(3) {
		for i := range int64(30) {
			id := fmt.Sprint("group-", 10*round+i)
			var o kadm.Offsets
			o.AddOffset("watched", 0, 100*round+i, -1)
			must(t, adm.CommitAllOffsets(within(t), id, o))
			want[id] = 100*round + i
		}
		gone := fmt.Sprint("group-", 10*round)
		_, err := adm.DeleteGroup(within(t), gone)
		must(t, err)
		delete(want, gone)
		for ctx := within(t); !maps.Equal(m.offsets, want); m.take(ctx) {
			if ctx.Err() != nil {
				t.Fatalf("round %d: the monitor has %v, want %v", round, m.offsets, want)
			}
		}
		if round < 2 {
			must(t, c.Restart(within(t), c.Nodes[round], 0))
		}
	}
}
