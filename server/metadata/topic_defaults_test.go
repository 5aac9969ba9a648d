package metadata

import (
	"testing"

	"balsa/server/config"
)

func TestTopicDefaults(t *testing.T) {
	c := config.Default()
	c.TopicDefaults = []string{"log.cleanup.policy = compact"}
	if err := CheckTopicDefaults(c.TopicDefaults); err != nil {
		t.Fatal(err)
	}
	r := NewResolver(&c)
	if r.TopicConfig(NewImage(), &Topic{}).CleanupDelete {
		t.Error("a topic without configs ignores the default")
	}
	if !r.TopicConfig(NewImage(), &Topic{Configs: map[string]string{"cleanup.policy": "delete"}}).CleanupDelete {
		t.Error("the default overrides a topic's own config")
	}
	for _, entry := range []string{"log.cleanup.policy=never", "cleanup.policy=compact", "log.retention.ms=1", "=1"} {
		if CheckTopicDefaults([]string{entry}) == nil {
			t.Errorf("%s is accepted", entry)
		}
	}
}
