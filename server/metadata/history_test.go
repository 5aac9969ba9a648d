package metadata

import (
	"fmt"
	"slices"
	"testing"

	"balsa/protocol/rules/routing"
	"balsa/server/metadata/owner"
)

func TestChangedNames(t *testing.T) {
	name := func(queue string) routing.Name { return routing.Name{VHost: "/", Name: queue} }
	topic := Topic{ID: TopicID{1, 1}, Name: "t", Partitions: make([]Partition, 1)}
	other := Topic{ID: TopicID{2, 1}, Name: "brief"}
	before := NewImage().Apply(1, []Record{TopicCreated{topic}})
	for what, c := range map[string]struct {
		entries []Record // one each
		want    []string
	}{
		"nothing":    {},
		"partitions": {[]Record{PartitionsAdded{Topic: topic.ID, First: 1}}, []string{"t"}},
		"a topic's config": {
			[]Record{ConfigChanged{Scope: ScopeTopic, Topic: topic.ID, Key: "k", Value: new("v")}}, []string{"t"},
		},
		"a group's config": {
			[]Record{ConfigChanged{Scope: ScopeGroup, Group: "g", Key: "k", Value: new("v")}}, []string{"g"},
		},
		"an owner":           {[]Record{ownerChanged{group: "g", owner: &owner.Owner{}}}, []string{"g"}},
		"a deletion":         {[]Record{TopicDeleted{topic.ID}}, []string{"t"}},
		"what came and went": {[]Record{TopicCreated{other}, TopicDeleted{other.ID}}, []string{"brief"}},
		"the topology": {[]Record{
			routingChanged{routing.Change{Entry: &routing.Queue{Name: name("a")}}},
			routingChanged{routing.Change{Entry: &routing.Exchange{Name: name("x")}}},
			routingChanged{routing.Change{Entry: &routing.Consumer{Queue: name("b")}}},
		}, []string{"a", "b"}},
	} {
		after := before
		for _, r := range c.entries {
			after = after.Apply(after.Version+1, []Record{r})
		}
		if got, known := ChangedNames(before, after); !known || !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, known: %v; want %q", what, got, known, c.want)
		}
	}
}

// A reader that is a hundred entries behind gets only their names, however many there are. A reader that is
// too far behind gets all.
func TestChangedNamesBesideMany(t *testing.T) {
	const behind = 100
	images := []*Image{NewImage()}
	for i := range 3 * maxHistory {
		record := ConfigChanged{Scope: ScopeGroup, Group: fmt.Sprint(i), Key: "k", Value: new("v")}
		images = append(images, images[i].Apply(uint64(i+1), []Record{record}))
		if i < behind {
			continue
		}
		if names, known := ChangedNames(images[i+1-behind], images[i+1]); !known || len(names) != behind {
			t.Fatalf("beside %d groups: %d names, known: %v", i, len(names), known)
		}
	}
	if names, known := ChangedNames(images[1], images[3*maxHistory]); known || len(names) != 3*maxHistory {
		t.Errorf("far behind: %d names, known: %v", len(names), known)
	}
}
