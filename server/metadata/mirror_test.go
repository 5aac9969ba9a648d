package metadata

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

const someSource = `{"cluster":"a"}`

func TestConfigsOfAMirror(t *testing.T) {
	const source, promoted, policy = mirroring.ConfigSource, mirroring.ConfigPromoted, "cleanup.policy"
	w := newWorld(t, 1)
	w.create("plain", 1, 1)
	for _, c := range w.tryCreate(topicRequest("m", 1, 1, source, someSource)).Configs {
		if mirroring.IsConfig(c.Name) {
			t.Errorf("CreateTopics shows %s", c.Name)
		}
	}
	for _, configs := range [][]string{{source, "{}"}, {promoted, "1"}, {source, someSource, policy, "ack"}} {
		if got := w.tryCreate(topicRequest("other", 1, 1, configs...)); got.ErrorCode != kerr.InvalidConfig.Code {
			t.Errorf("create with %v: code %d", configs, got.ErrorCode)
		}
	}
	for _, step := range []struct{ topic, op, refusal string }{
		{"plain", source + "=" + someSource, "only when a topic is created"},
		{"plain", promoted + "=1", "not a mirror"},
		{"m", source + `={"cluster":"b"}`, "only when a topic is created"},
		{"m", "-" + source, "cannot be removed"},
		{"m", policy + "+=ack", "cannot be a queue"},
		{"m", promoted + "=0", "at least 1"},
		{"m", promoted + "=5", ""},
		{"m", promoted + "=6", ""},
		{"m", "-" + promoted, "cannot be removed"},
		{"m", policy + "=ack", ""},
	} {
		got := w.alter(onTopic, step.topic, step.op)
		if (got.ErrorCode == 0) != (step.refusal == "") || !strings.Contains(text(got.ErrorMessage), step.refusal) {
			t.Errorf("%s of %s: code %d, %s", step.op, step.topic, got.ErrorCode, text(got.ErrorMessage))
		}
	}
	w.do(alterAll(onTopic, "m"))
	want := map[string]string{source: someSource, promoted: "5"}
	if got := w.image.Topic("m").Configs; !maps.Equal(got, want) {
		t.Errorf("after AlterConfigs: %v", got)
	}
	if got := describe(w, 4, onTopic, "m", source, promoted).Configs; len(got) > 0 {
		t.Errorf("DescribeConfigs shows %+v", got)
	}
}

func TestDefaultPolicyMakesNoMirrorAQueue(t *testing.T) {
	w := newWorld(t, 1)
	w.create("m", 1, 1, mirroring.ConfigSource, someSource)
	w.do(alterAll(onTopic, "m"))
	if got := w.alter(kmsg.ConfigResourceTypeBroker, "", "log.cleanup.policy=ack"); got.ErrorCode != 0 {
		t.Fatal(text(got.ErrorMessage))
	}
	if w.decider.resolver.IsQueue(w.image, "m") {
		t.Error("the mirror has become a queue")
	}
	if got := w.tryCreate(topicRequest("n", 1, 1, mirroring.ConfigSource, someSource)); got.ErrorCode == 0 {
		t.Error("a mirror is created as a queue")
	}
}
