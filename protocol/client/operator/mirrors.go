package operator

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// Mirror describes a topic that was created as a mirror. Its texts come from a client.
type Mirror struct {
	Address  string    `json:"source"`            // of a broker of the source
	Cluster  string    `json:"source_cluster_id"` // the id of the source
	Promoted time.Time `json:"promoted,omitzero"` // in UTC
}

// MirrorOf reads a topic of the answer to a Metadata request with tagged.Mirror. It returns nil if the
// topic never was a mirror.
func MirrorOf(topic *kmsg.MetadataResponseTopic) *Mirror {
	t := mirroring.TopicOf(&topic.UnknownTags)
	if t == nil {
		return nil
	}
	m := &Mirror{Address: t.Address, Cluster: t.Cluster}
	if t.Promoted != 0 {
		m.Promoted = time.UnixMilli(t.Promoted).UTC()
	}
	return m
}

// ReadOnly reports whether the topic refuses producers. It is false for nil.
func (m *Mirror) ReadOnly() bool { return m != nil && m.Promoted.IsZero() }

// Source names the source for people.
func (m *Mirror) Source() string { return cmp.Or(m.Address, "cluster "+m.Cluster) }

// String returns the mark of the topic, such as "mirror of kafka-1:9092".
func (m *Mirror) String() string {
	if m.ReadOnly() {
		return "mirror of " + m.Source()
	}
	return "promoted " + m.Promoted.Format("2006-01-02 15:04 UTC") + " (was a mirror of " + m.Source() + ")"
}

// Mirrors returns those of the topics that were created as mirrors, by name; none after an error.
func (c *Cluster) Mirrors(ctx context.Context, topics ...string) map[string]*Mirror {
	mirrors := map[string]*Mirror{}
	for _, t := range c.taggedTopics(ctx, topics) {
		if m := MirrorOf(&t); m != nil {
			mirrors[text(t.Topic)] = m
		}
	}
	return mirrors
}
