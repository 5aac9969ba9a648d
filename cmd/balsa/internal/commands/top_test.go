package commands

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/client/operator"
)

func TestTopMeasures(t *testing.T) {
	part := func(topic string, number int32) operator.Partition {
		return operator.Partition{Topic: topic, Number: number}
	}
	at := func(second int, a0, a1, b0 int64, groups map[string]map[operator.Partition]groupPosition) *positions {
		return &positions{
			at: time.Date(2026, 1, 1, 12, 0, second, 0, time.UTC), groups: groups,
			ends: map[operator.Partition]int64{part("a", 0): a0, part("a", 1): a1, part("b", 0): b0},
		}
	}
	before := at(0, 100, 100, 500, map[string]map[operator.Partition]groupPosition{
		"billing": {part("a", 0): {90, 10}, part("a", 1): {100, 0}},
		"mailer":  {part("a", 0): {0, 200}},
	})
	now := at(2, 300, 140, 0, map[string]map[operator.Partition]groupPosition{ // b was made anew
		"billing": {part("a", 0): {110, 190}, part("a", 1): {140, 0}},
		"fresh":   {part("a", 0): {300, 0}},
		"mailer":  {part("a", 0): {200, 100}},
	})
	now.ends[part("d", 0)] = 0
	now.ends[part("c", 0)] = 1000 // it may be old, so the rate is not known
	var text strings.Builder
	now.measure(before).print(&text, 3)
	clitest.Golden(t, "top", text.String())
}

func TestTop(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(2, "log"))
	for range 5 {
		k.Produce(&kgo.Record{Topic: "log", Partition: 1, Value: []byte("x")})
	}
	k.Must("", "consume", "log", "--group", "g", "--max", "2")
	var m measurement
	clitest.Decode(t, k.Must("", "top", "--interval", "100ms", "--count", "1", "--output", "json"), &m)
	if len(m.Topics) != 1 || m.Topics[0].Topic != "log" || len(m.Groups) != 1 {
		t.Fatalf("%+v", m)
	}
	if g := m.Groups[0]; g.Group != "g" || g.Lag != 3 || g.Slowest != 1 || g.SlowestLag != 3 {
		t.Errorf("%+v", g)
	}
	if text := k.Must(
		"", "top", "-i", "100ms", "-n", "2",
	); strings.Count(text, "WRITTEN/S") != 2 ||
		strings.Contains(text, "\x1b") {
		t.Errorf("not a terminal: %q", text)
	}
	k.Try("", "top", "--interval", "0s").Exits(cli.ExitUsage)
}

// Apache Kafka names the partitions of a share group before the group has a start offset in them.
func TestTopSkipsShareGroupWithoutStart(t *testing.T) {
	for kind, want := range map[operator.GroupType]int{operator.ShareGroup: 0, operator.ClassicGroup: 1} {
		g := operator.Group{Type: kind, Progress: []operator.Progress{{Committed: -1, End: 10, Lag: 10}}}
		if got := positionsOf(&g); len(got) != want {
			t.Errorf("a %s group has the positions %v, want %d", kind, got, want)
		}
	}
}
