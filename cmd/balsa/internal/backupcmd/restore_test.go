package backupcmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

func TestMeant(t *testing.T) {
	const minute = 60_000
	life := func(id byte, created, deleted int64, change func(*candidate)) *candidate {
		c := &candidate{exists: deleted == 0}
		c.ID = metadata.TopicID{id}
		c.Created, c.Deleted, c.Last = created*minute, deleted*minute, deleted*minute-1
		if change != nil {
			change(c)
		}
		return c
	}
	restored := func(point int64, partial, unfinished bool) func(*candidate) {
		return func(c *candidate) {
			order := metadata.RestoreOrder{Topic: metadata.TopicID{1}, Point: point * minute, Partial: partial}
			c.Order, c.unfinished = order.String(), unfinished
		}
	}
	for name, c := range map[string]struct {
		second *candidate
		at     int64
		want   string
	}{
		"created again":           {life(2, 5, 0, nil), backup.Latest, "1"},
		"at the deletion":         {life(2, 5, 0, nil), 5 * minute, "1"},
		"after the deletion":      {life(2, 5, 0, nil), 5*minute + 1, "2"},
		"between the two":         {life(2, 7, 0, nil), 6 * minute, "1"},
		"before both":             {life(2, 5, 0, nil), 0, ""},
		"both deleted":            {life(2, 5, 9, nil), backup.Latest, "21"},
		"the second was not used": {life(2, 5, 9, func(c *candidate) { c.unused = true }), backup.Latest, "1"},
		"failed restore":          {life(2, 6, 9, restored(5, false, true)), backup.Latest, "1"},
		"during a failed restore": {life(2, 6, 9, restored(5, false, true)), 7 * minute, "1"},
		"a failed one by name":    {life(2, 6, 9, restored(5, false, true)), 9 * minute, "2"},
		"whole restore":           {life(2, 6, 9, restored(5, false, false)), backup.Latest, "2"},
		"partial restore":         {life(2, 6, 9, restored(5, true, false)), backup.Latest, "21"},
		"restore of an old state": {life(2, 6, 9, restored(2, false, false)), backup.Latest, "21"},
	} {
		got := ""
		for _, m := range meant([]*candidate{c.second, life(1, 1, 5, nil)}, c.at) {
			got += fmt.Sprint(m.ID[0])
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTheWaitEnds(t *testing.T) {
	ordered := time.Unix(1000, 0)
	failing := func(activity, subject string, age time.Duration) nodeReport {
		failure := protocol.ArchiveFailure{
			Activity: activity, Subject: subject, Cause: "the cause",
			Since: ordered.Add(-age),
		}
		archive := &protocol.ArchiveHealth{Location: "a", Failures: []protocol.ArchiveFailure{failure}}
		return nodeReport{health: &protocol.Health{Now: ordered, Archive: archive}}
	}
	down := nodeReport{err: errors.New("refused")}
	for name, c := range map[string]struct {
		leader        int32
		report        nodeReport
		atOnce, later string
	}{
		"at work":         {-1, failing("restore", "other", 0), "waits", "waits"},
		"failure":         {-1, failing("restore", "t", 0), "has failed", "has failed"},
		"earlier failure": {-1, failing("restore", "t", time.Minute), "waits", "has failed"},
		"copy":            {-1, failing("lease", "", 0), "waits", "node 1 cannot restore topic t: the cause"},
		"down":            {-1, down, "waits", "node 1 cannot restore topic t: it does not answer"},
		"no archive":      {-1, nodeReport{health: &protocol.Health{}}, "waits", "lacks the setting archive"},
		"follower down":   {1, down, "waits", "lacks its replicas on node 2"},
		"follower copies": {1, failing("lease", "", 0), "waits", "waits"},
	} {
		w := watch{topic: "t", ordered: ordered, blocked: map[int32]time.Time{}}
		topic := operator.Topic{Partitions: []kmsg.MetadataResponseTopicPartition{{
			Leader:   c.leader,
			Replicas: []int32{1, 2}, ISR: []int32{1},
		}}}
		for i, want := range []string{c.atOnce, c.later} {
			done, lacking, failed := w.look(&topic, func(int32) nodeReport { return c.report },
				ordered.Add(time.Duration(i)*time.Minute))
			got := "waits"
			if done || failed != nil {
				got = fmt.Sprint(errors.Join(lacking, failed))
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s, look %d: %s, want %s", name, i, got, want)
			}
		}
	}
}
