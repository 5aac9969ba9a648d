package metadata

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
)

func newArchiveWorld(t *testing.T, after time.Duration) *world {
	t.Helper()
	w := newWorld(t, 3)
	w.config.ArchiveLocation, w.config.ArchiveAfter = "archive", after
	w.decider.resolver = NewResolver(w.config)
	w.apply([]Record{FeatureSet{Name: FeatureArchive, Level: 1}})
	return w
}

func TestTieringRules(t *testing.T) {
	const on = "remote.storage.enable=true"
	for _, c := range []struct {
		after         time.Duration
		before, alter string
		says          string // of the refusal
		tiered        bool
	}{
		{0, "", "local.retention.ms=5", "", false},
		{0, "", on + " local.retention.ms=5", "", true},
		{0, "", on + " local.retention.ms=9 retention.ms=8", "must not be more than retention.ms", false},
		{0, "", on + " local.retention.bytes=-1 retention.bytes=8", "must not be more than retention.bytes", false},
		{0, "", on + " cleanup.policy=compact,delete", "compaction rewrites", false},
		{0, "cleanup.policy=ack", on, "a queue hands out", false},
		{0, on, "cleanup.policy=compact", "compaction rewrites", true},
		{0, on, "remote.storage.enable=false", "without deleting remote data", true},
		{0, on, "remote.storage.enable=false remote.log.delete.on.disable=true", "", false},
		{0, on + " local.retention.ms=5", "remote.log.copy.disable=true", "set local.retention.ms to -2", true},
		{0, on, "remote.log.copy.disable=true", "", true},
		{time.Hour, "", "retention.ms=5", "", true},
		{time.Hour, "", "cleanup.policy=compact", "without deleting remote data", true},
		{time.Hour, "", "remote.storage.enable=false", "without deleting remote data", true},
		{time.Hour, "cleanup.policy=compact", "segment.ms=5", "", false},
		{time.Hour, "cleanup.policy=ack", "segment.ms=5", "", false},
		{time.Hour, "remote.storage.enable=false", "segment.ms=5", "", false},
	} {
		w := newArchiveWorld(t, c.after)
		w.create("t", 1, 1, strings.Fields(strings.ReplaceAll(c.before, "=", " "))...)
		r := w.alter(onTopic, "t", strings.Fields(c.alter)...)
		if (r.ErrorCode == kerr.InvalidConfig.Code) != (c.says != "") || !strings.Contains(text(r.ErrorMessage), c.says) {
			t.Errorf("%+v: code %d, %q", c, r.ErrorCode, text(r.ErrorMessage))
		}
		got := w.decider.resolver.TopicConfig(w.image, w.image.Topic("t"))
		if got.Tiered != c.tiered || c.after > 0 && got.LocalRetentionMs != c.after.Milliseconds() {
			t.Errorf("%+v: tiered %v, local retention %d", c, got.Tiered, got.LocalRetentionMs)
		}
		if shown := w.decider.resolver.topicLevels(w.image, w.image.Topic("t"),
			topicConfigs.byName[configTiered])[0].value; isTrue(
			shown,
		) != c.tiered {
			t.Errorf("%+v: clients see %s", c, shown)
		}
	}
}

func TestOnlyTheTopicItselfDeletesItsArchive(t *testing.T) {
	w := newArchiveWorld(t, 0) // as after archive-after was removed
	if topic := w.create("t", 1, 1, configDeleteOnDisable, "true"); w.decider.resolver.TopicConfig(w.image, topic).DeleteArchived {
		t.Error("a default deletes archived records")
	}
}

func TestRestoreOrder(t *testing.T) {
	order := RestoreOrder{Topic: TopicID{1, 2}, Point: 1234, Partitions: 2, Partial: true}
	if r := newWorld(t, 1).tryCreate(topicRequest("t", 1, 1, ConfigRestore, order.String())); !strings.Contains(text(r.ErrorMessage), "no archive") {
		t.Errorf("without an archive: %q", text(r.ErrorMessage))
	}
	w := newArchiveWorld(t, 0)
	if r := w.tryCreate(topicRequest("t", 1, 1, ConfigRestore, "orders")); r.ErrorCode != kerr.InvalidConfig.Code {
		t.Errorf("a wrong order: code %d", r.ErrorCode)
	}
	topic := w.create("t", 3, 3, ConfigRestore, order.String())
	for n, p := range topic.Partitions {
		if founders := p.Original(); (n < 2) != slices.Equal(founders, []raft.NodeID{p.Replicas[0]}) {
			t.Errorf("partition %d is founded by %v", n, founders)
		}
	}
	for _, c := range describe(w, 4, onTopic, "t").Configs {
		if c.Name == ConfigRestore {
			t.Error("clients see the order")
		}
	}
	other := RestoreOrder{Topic: TopicID{9}}.String()
	w.create("plain", 1, 1)
	for _, name := range []string{"t", "plain"} {
		if r := w.alter(onTopic, name, ConfigRestore+"="+other); r.ErrorCode != kerr.InvalidConfig.Code {
			t.Errorf("a later order for %s: code %d", name, r.ErrorCode)
		}
	}
	w.alter(onTopic, "t", "retention.ms=5")
	if got, ok := w.image.Topic("t").RestoreOrder(); !ok || got != order {
		t.Errorf("the order is %+v", got)
	}
}
