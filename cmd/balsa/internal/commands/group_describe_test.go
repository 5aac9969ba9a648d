package commands

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/clitest"
)

// Records that were deleted are no lag: nobody can read them any more.
func TestGroupLagWithoutDeletedRecords(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log"))
	for range 10 {
		k.Produce(&kgo.Record{Topic: "log", Value: []byte("x")})
	}
	k.Must("", "consume", "log", "--group", "readers", "--max", "2")
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, deleted := range []int64{7, 10} {
		offsets := kadm.Offsets{}
		offsets.AddOffset("log", 0, deleted, -1)
		if responses, err := kadm.NewClient(client).DeleteRecords(t.Context(), offsets); err != nil || responses.Error() != nil {
			t.Fatal(err, responses.Error())
		}
		var groups []describedGroup
		clitest.Decode(t, k.Must("", "group", "describe", "readers", "-o", "json"), &groups)
		if left := 10 - deleted; groups[0].TotalLag != left || groups[0].Offsets[0].Lag != left || groups[0].Offsets[0].Start != deleted {
			t.Errorf("%d of 10 records deleted: %+v", deleted, groups[0])
		}
	}
	if text := k.Must(
		"", "group", "describe", "readers",
	); !strings.Contains(
		text, "8 records deleted before the group read them",
	) {
		t.Errorf("nothing is said about the deleted records:\n%s", text)
	}
}

// A partition without a leader has an unknown lag, which counts as more than none.
func TestGroupWithUnknownLag(t *testing.T) {
	group := describedGroup{Group: "readers", TotalLag: 3, Offsets: []describedOffset{{Lag: 3}, {Committed: 7, End: -1, Lag: -1}}}
	var out strings.Builder
	if group.print(&out); !strings.Contains(out.String(), "lag at least 3\n") {
		t.Errorf("printed\n%s", out.String())
	}
}

func TestGroupDescribesShareGroup(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one", "two", "three")
	k.Must("", "queue", "receive", "jobs", "--ack")
	described := func(committed, lag int64) {
		t.Helper()
		var groups []describedGroup
		clitest.Decode(t, k.Must("", "group", "describe", "jobs", "-o", "json"), &groups)
		if len(groups[0].Offsets) != 1 || groups[0].Offsets[0].Committed != committed || groups[0].TotalLag != lag {
			t.Errorf("described %+v, want offset %d and lag %d", groups[0], committed, lag)
		}
	}
	described(1, 2)
	k.Must("", "group", "reset-offsets", "jobs", "--to-earliest", "--execute")
	described(0, 3)
	k.Must("", "group", "delete", "jobs", "--yes")
}
