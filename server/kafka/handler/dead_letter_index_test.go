package handler

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"balsa/server/config"
	"balsa/server/metadata"
)

// The index follows short and long steps, in both directions.
func TestDeadLetterIndexEqualsAFullSearch(t *testing.T) {
	for _, groups := range []int{5, 200} {
		random, r := rand.New(rand.NewPCG(1, 2)), metadata.NewResolver(new(config.Default()))
		images := []*metadata.Image{metadata.NewImage()}
		for version := range 700 {
			change := metadata.ConfigChanged{
				Scope: metadata.ScopeGroup, Group: fmt.Sprint("g", random.IntN(groups)),
				Key: metadata.ConfigDeadLetterTopic,
			}
			if n := random.IntN(4); n > 0 {
				change.Value = new(fmt.Sprint("dead", n))
			}
			images = append(images, images[version].Apply(uint64(version+1), []metadata.Record{change}))
		}
		var x deadLetterIndex
		for _, at := range []int{1, 2, 50, 49, 600, 699} {
			x.update(r, images[at])
			want := r.DeadLetterSources(images[at])
			for _, senders := range want {
				slices.Sort(senders)
			}
			if !maps.EqualFunc(x.groups, want, slices.Equal) {
				t.Errorf("version %d: got %v, want %v", at, x.groups, want)
			}
		}
		if looked := x.update(r, images[700]); looked != 1 {
			t.Errorf("one change among %d groups looks at %d", groups, looked)
		}
	}
}
