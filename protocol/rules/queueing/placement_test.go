package queueing

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPartitionIsThatOfProducers(t *testing.T) {
	const text = "Kundin-Müller-4711"
	for n := range len(text) {
		key := text[:n+1]
		want := kgo.StickyKeyPartitioner(nil).ForTopic("t").Partition(&kgo.Record{Key: []byte(key)}, 997)
		if got := PartitionOf(key, 997); int(got) != want {
			t.Errorf("%q: %d, want %d", key, got, want)
		}
	}
}

func TestPlacement(t *testing.T) {
	const n, free = 997, -1
	key, id, value := []byte("key"), []byte("id"), []byte("value")
	for name, c := range map[string]struct {
		Placement
		key, id []byte
		want    int32
	}{
		"a key":                   {Placement{n, true, true}, key, id, PartitionOf(key, n)},
		"an id":                   {Placement{n, true, false}, nil, id, PartitionOf(id, n)},
		"an id under a limit":     {Placement{n, false, true}, nil, id, 0},
		"content":                 {Placement{n, true, false}, nil, nil, 0},
		"the id of its content":   {Placement{n, true, false}, nil, ContentID(value), 0},
		"neither a key nor an id": {Placement{Partitions: n}, nil, nil, free},
	} {
		if got, fixed := c.Of(c.key, c.id, value); fixed != (c.want != free) || fixed && got != c.want {
			t.Errorf("%s: partition %d, fixed %v; want %d", name, got, fixed, c.want)
		}
	}
}
