package metadata

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// writable returns the configs of a resource that a tool would write back, as names and values.
func writable(w *world, kind kmsg.ConfigResourceType, name string) (configs []string) {
	for _, c := range describe(w, 4, kind, name).Configs {
		if !c.ReadOnly && c.Value != nil {
			configs = append(configs, c.Name, *c.Value)
		}
	}
	return configs
}

func TestConfigsCanBeWrittenBack(t *testing.T) {
	for _, r := range []resourceKey{
		{onTopic, "plain"},
		{onTopic, "compacted"},
		{onTopic, "queue"},
		{kmsg.ConfigResourceTypeBroker, "1"},
		{kmsg.ConfigResourceTypeGroupConfig, "queue"},
		{kmsg.ConfigResourceTypeGroupConfig, "other"},
		{configResourceClientMetrics, "metrics"},
	} {
		w := newWorld(t, 1)
		w.create("plain", 1, 1)
		w.create("compacted", 1, 1, "cleanup.policy", "compact")
		w.create("queue", 1, 1, "cleanup.policy", "ack")
		read := writable(w, r.kind, r.name)
		if len(read) == 0 {
			t.Fatalf("%v has no configs", r)
		}
		for c := range slices.Chunk(read, 2) {
			if a := w.alter(r.kind, r.name, c[0]+"="+c[1]); a.ErrorCode != 0 {
				t.Errorf("%v, %v: %s", r, c, text(a.ErrorMessage))
			}
		}
		if a := w.do(alterAll(r.kind, r.name, read...)).(*kmsg.AlterConfigsResponse).Resources[0]; a.ErrorCode != 0 {
			t.Errorf("%v, all at once: %s", r, text(a.ErrorMessage))
		}
		if again := writable(w, r.kind, r.name); !slices.Equal(again, read) {
			t.Errorf("%v had %v, and has %v", r, read, again)
		}
		if r.kind == onTopic {
			w.create("copy", 1, 1, read...)
		}
	}
}

func TestGroupReadsAsBeforeAfterAWriteBack(t *testing.T) {
	const onGroup = kmsg.ConfigResourceTypeGroupConfig
	w := newWorld(t, 1)
	w.create("queue", 1, 1, "cleanup.policy", "ack")
	effective := func(group string) [2]ShareConfig {
		return [2]ShareConfig{w.decider.resolver.ShareConfig(w.image, group, true), w.decider.resolver.ShareConfig(w.image, group, false)}
	}
	w.alter(onGroup, "late", shareAutoOffsetReset+"=latest")
	if effective("late")[0].Start.Earliest {
		t.Error("a group cannot choose to start at the end of a queue")
	}
	for _, group := range []string{"workers", "queue", "late"} {
		before := effective(group)
		if a := w.do(alterAll(onGroup, group, writable(w, onGroup, group)...)).(*kmsg.AlterConfigsResponse).Resources[0]; a.ErrorCode != 0 {
			t.Fatal(text(a.ErrorMessage))
		}
		if after := effective(group); after != before {
			t.Errorf("%s had %+v, and has %+v", group, before, after)
		}
	}
}
