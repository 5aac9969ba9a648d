package operator

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
)

func TestConfigWords(t *testing.T) {
	for _, c := range []struct{ config, value, words, editable string }{
		{"retention.ms", "604800000", "7 days", "7 days"},
		{"retention.ms", "-1", noLimit, noLimit},
		{"retention.ms", "9223372036854775807", noLimit, "9223372036854775807"},
		{"retention.ms", "9223372036854775806", "over 200 years", "9223372036854775806"},
		{"max.compaction.lag.ms", "9223372036854775807", noLimit, noLimit},
		{"local.retention.bytes", "-2", "same as retention.bytes", "same as retention.bytes"},
		{"segment.bytes", "1073741824", "1 GiB", "1 GiB"},
		{"max.message.bytes", "1048588", "1 MiB", "1048588"},
		{"compression.zstd.level", "-1", "", "-1"},
		{"cleanup.policy", "delete", "", "delete"},
	} {
		words, editable := ConfigWords(c.config, c.value), EditableValue(c.config, c.value)
		if words != c.words || editable != c.editable {
			t.Errorf("%+v: %q and %q", c, words, editable)
		}
	}
}

func TestRankConfigs(t *testing.T) {
	want := []Config{
		{Name: "segment.ms", Own: true},
		{Name: "cleanup.policy", Value: "compact"},
		{Name: "delete.retention.ms"},
		{Name: "compression.type", Value: "lz4"},
		{Name: "compression.lz4.level"},
		{Name: "compression.gzip.level"},
		{Name: "preallocate", Help: "Kept for tools; the broker decides."},
		{Name: "retention.ms"},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	rankConfigs(got)
	for i, c := range got {
		if c.Name != want[i].Name || (c.NoEffect != "") != (i >= 5) {
			t.Errorf("place %d has %+v", i, c)
		}
	}
}

// Kafka tells only the size on disk.
func TestSizeWithoutTotal(t *testing.T) {
	topic := topicWith("t", 1)
	sizes := map[Partition]replicaSize{{"t", 0}: {496, -1}}
	totals := map[Marks]int64{{Complete: true}: 496, {Complete: true, Tiered: true}: -1, {}: -1}
	for marks, want := range totals {
		if s := summarize(&topic, marks, nil, sizes); s.Bytes != want || s.LocalBytes != 496 {
			t.Errorf("%+v: %+v", marks, s)
		}
	}
	topic = topicWith("t", 2)
	if s := summarize(&topic, Marks{Complete: true}, nil, sizes); s.Storage() != "size unknown" {
		t.Errorf("with a leader that does not answer: %s", s.Storage())
	}
}

func TestPartitionNumbersFit(t *testing.T) {
	survey := func(topics ...string) *Health {
		h := &Health{}
		for _, topic := range topics {
			p := &kmsg.MetadataResponseTopicPartition{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}}
			h.count("", p, strings.HasPrefix(topic, "__"))
			h.check(topic, p, strings.HasPrefix(topic, "__"))
		}
		return h
	}
	all, some := survey("__consumer_offsets", "a", "b"), survey("a")
	some.CountHidden([]*protocol.Health{nil, {Partitions: protocol.PartitionHealth{All: 3, UnderReplicated: 4}}})
	for want, h := range map[string]*Health{
		"2 of 2 partitions and 1 of 1 internal partition under-replicated": all,
		"1 of 1 partition and 2 of 2 hidden partitions under-replicated":   some,
	} {
		h.Judge(0)
		if got := h.PartitionProblems()[0]; !strings.HasPrefix(got, want) || h.Troubled[0].Topic != "a" {
			t.Errorf("%s, %+v; want %s", got, h.Troubled, want)
		}
	}
}

func TestArchiveOfSilentNodes(t *testing.T) {
	h := Health{Nodes: []Node{{Leaders: 1}, {Leaders: 1}}}
	if h.setArchive([]*protocol.Health{nil, nil}); h.ArchiveState != ArchiveUnknown {
		t.Errorf("without reports: %s", h.ArchiveState)
	}
	h.setArchive([]*protocol.Health{nil, {Archive: &protocol.ArchiveHealth{Location: "/a", Segments: 1, Bytes: 5}}})
	if got := h.Archive.Contents(); got != "at least 5 B in 1 segment" {
		t.Errorf("with one of two reports: %s", got)
	}
}
