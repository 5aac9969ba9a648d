package mirror

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// The mirror compacts by itself, so records must not arrive before the configs under which they were written.
func TestRecordsWaitForChangedRules(t *testing.T) {
	for name, value := range map[string]string{
		"cleanup.policy": "delete", "min.compaction.lag.ms": "60000", "delete.retention.ms": "172800000",
	} {
		t.Run(name, func(t *testing.T) {
			withBalsa(t, func(w *world) {
				w.create(w.source, "t", 1, "cleanup.policy=compact")
				w.produce(w.source, "t", 0, "a")
				w.start(w.mirror())
				time.Sleep(time.Second)
				w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) {
					return key != kmsg.IncrementalAlterConfigs, true
				})
				w.alterSource(name, value)
				w.produce(w.source, "t", 0, "b")
				time.Sleep(2 * configsInterval)
				w.want("before the config", w.copied("t"), "[0:a]")
				w.setFilter(nil)
				time.Sleep(3 * refreshInterval)
				w.want("after it", w.copied("t"), "[0:a 1:b]")
				w.want("the config", w.configs("t", name), "["+value+"]")
			})
		})
	}
}

func TestChangedRulesAreCopiedAtOnce(t *testing.T) {
	withBalsa(t, func(w *world) {
		w.create(w.source, "t", 1, "cleanup.policy=compact")
		w.start(w.mirror())
		time.Sleep(time.Second)
		w.alterSource("cleanup.policy", "delete")
		w.produce(w.source, "t", 0, "a")
		time.Sleep(refreshInterval)
		w.want("the policy", w.configs("t", "cleanup.policy"), "[delete]")
		w.want("the copy", w.copied("t"), "[0:a]")
	})
}

// A lane that waited for any difference would starve while the source's brokers have different defaults.
func TestRecordsWaitOnlyIfTheSourceKeepsMore(t *testing.T) {
	copied := rules{compacted: true, lag: time.Minute, tombstones: time.Hour}
	for source, want := range map[rules]bool{
		copied: false,
		{compacted: true, tombstones: time.Minute}:                     false,
		{compacted: true, lag: time.Hour, tombstones: time.Minute}:     true,
		{compacted: true, lag: time.Minute, tombstones: 2 * time.Hour}: true,
		{}: true,
	} {
		if got := source.keepsMore(copied); got != want {
			t.Errorf("%+v: %t", source, got)
		}
	}
}

// Unread rules would count as a retention of 0, which the notes keep.
func TestMirrorWaitsForItsRules(t *testing.T) {
	m := New(Config{})
	m.source = &view{cluster: "s"}
	source := mirroring.Source{Cluster: "s"}
	unread := &topic{
		name: "t", cluster: "s", source: &described{leaders: make([]leader, 1)},
		target: &described{leaders: make([]leader, 1), mirror: &mirroring.Topic{Source: source}},
	}
	if m.judge(unread, nil); unread.flows() {
		t.Error("it is copied")
	}
	unread.configsRead = time.Now()
	if m.judge(unread, nil); !unread.flows() {
		t.Error(unread.problem.err)
	}
}
