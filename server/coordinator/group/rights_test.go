package group

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// forbidden are the topics that a client may neither describe nor create.
type forbidden []string

func (f forbidden) MayDescribe(topic string) bool {
	return !slices.Contains(f, topic)
}
func (f forbidden) MayCreate(topic string) bool { return f.MayDescribe(topic) }

// A regular expression finds only topics that the member may describe, also after a failover.
func TestConsumerRegexRights(t *testing.T) {
	h := newHarness(t)
	h.rights = forbidden{"secret"}
	h.topics.create("secret", 2)
	a := h.consumer("a")
	a.regex = text(".*")
	converge(a)
	h.expect("without the secret topic", a.has(), "t0 t1 t2 u0 u1 u2")
	h.failover()
	converge(a)
	h.expect("after a failover", a.has(), "t0 t1 t2 u0 u1 u2")
	h.rights = forbidden{}
	h.topics.version++
	h.advance(5 * time.Second)
	converge(a)
	h.expect("with new rights", a.has(), "secret0 secret1 t0 t1 t2 u0 u1 u2")
}

// Internal topics are created only for a member that may create all of them.
func TestStreamsTopicRights(t *testing.T) {
	h := newHarness(t)
	h.rights = forbidden{"g-changelog"}
	a := h.streams("a", "p")
	a.beat()
	a.beat()
	if _, exists := h.topics.ids["g-repartition"]; exists {
		t.Error("a topic was created for a member that may not create them all")
	}
	if !strings.Contains(a.status, "g-changelog (Unauthorized to CREATE)") {
		t.Errorf("status %s", a.status)
	}
	h.rights = forbidden{}
	a.beat()
	if _, exists := h.topics.ids["g-changelog"]; !exists {
		t.Error("the topics were not created for a member that may")
	}
}
