package status

import (
	"strings"
	"testing"

	"balsa/server/config"
	"balsa/server/metadata"
)

func TestTopicsWithoutFsyncAreNamed(t *testing.T) {
	image := metadata.NewImage()
	for i, name := range []string{"default", "1", "10000"} {
		topic := &metadata.Topic{ID: metadata.TopicID{byte(i)}, Name: name}
		if i > 0 {
			topic.Configs = map[string]string{"flush.messages": name}
		}
		image.SetTopic(topic)
	}
	for setting, want := range map[int64]string{1: "10000", 2: "10000, default"} {
		c := config.Default()
		c.FlushMessages = setting
		s := &Node{config: Config{Resolver: metadata.NewResolver(&c)}}
		if got := nameSome(s.unsyncedTopics(image)); got != want {
			t.Errorf("with the default %d: %q, want %q", setting, got, want)
		}
	}
	if got := nameSome(strings.Split("abcdefg", "")); got != "a, b, c, d, e and 2 more" {
		t.Error(got)
	}
}
