package metadata

import (
	"slices"
	"testing"

	"balsa/raft"
)

func TestChangedTopics(t *testing.T) {
	one := []Partition{{Replicas: []raft.NodeID{1}}}
	kept, changed, deleted, created := TopicID{2}, TopicID{3}, TopicID{4}, TopicID{5}
	before := NewImage().Apply(1, []Record{
		TopicCreated{Topic{ID: kept, Name: "kept", Partitions: one}},
		TopicCreated{Topic{ID: changed, Name: "changed", Partitions: one}},
		TopicCreated{Topic{ID: deleted, Name: "deleted", Partitions: one}},
	})
	value := "1"
	after := before.Apply(2, []Record{
		ConfigChanged{Scope: ScopeTopic, Topic: changed, Key: "retention.ms", Value: &value},
		TopicDeleted{ID: deleted},
		TopicCreated{Topic{ID: created, Name: "created", Partitions: one}},
	})
	if !SameBrokerConfigs(before, after) {
		t.Error("a topic's config counts as one of the brokers")
	}
	var got []string
	for _, c := range ChangedTopics(before, after) {
		switch {
		case c.Before == nil:
			got = append(got, "+"+c.After.Name)
		case c.After == nil:
			got = append(got, "-"+c.Before.Name)
		default:
			got = append(got, c.Before.Name)
		}
	}
	slices.Sort(got)
	if want := []string{"+created", "-deleted", "changed"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if entries, known := after.entriesSince(before); !known || len(entries[0].topics) != 3 {
		t.Errorf("it looks at %v, want the 3 topics that changed", entries)
	}
	if copied := *after; len(ChangedTopics(before, &copied)) != 3 {
		t.Error("a copy of an image differs from it")
	}
	if next := after.Apply(3, []Record{ConfigChanged{Scope: ScopeBroker, Broker: 1, Key: "log.retention.ms", Value: &value}}); SameBrokerConfigs(after, next) {
		t.Error("a broker's config was not noticed")
	}
}

func TestOrderOfChangedTopics(t *testing.T) {
	before := NewImage()
	images := []*Image{before}
	for i, id := range []byte{7, 3, 9, 5} {
		topic := Topic{ID: TopicID{id}, Name: string(rune('a' + i))}
		images = append(images, images[i].Apply(uint64(i+1), []Record{TopicCreated{topic}}))
	}
	for want, from := range map[string]*Image{"abcd": before, "bcd": images[1], "bdac": NewImage()} {
		got := ""
		for _, c := range ChangedTopics(from, images[4]) {
			got += c.After.Name
		}
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// Creating one topic more costs the same beside any number of others: only the last change is
// counted, and the history of an image stays short.
func TestLoadsFollowTheChanges(t *testing.T) {
	d, img := &Decider{}, NewImage()
	for i := range uint64(3 * maxHistory) {
		topic := Topic{
			ID: TopicID{byte(i), 1, byte(i >> 8)}, Name: string(rune('a' + i)),
			Partitions: []Partition{{Replicas: []raft.NodeID{1, 2}}},
		}
		img = img.Apply(i+1, []Record{TopicCreated{topic}})
		if i%2 == 1 {
			img = img.Apply(i+1, []Record{TopicDeleted{topic.ID}})
		}
		want := load{replicas: int(i/2) + 1, leaders: int(i/2) + 1}
		if l := d.countLoads(img); *l[1] != want || l[2].replicas != want.replicas || l[2].leaders != 0 {
			t.Fatalf("after %d topics: %+v and %+v, want %+v", i+1, *l[1], *l[2], want)
		}
		if img.last.length > maxHistory {
			t.Fatalf("a history of %d entries", img.last.length)
		}
	}
}
