package immutable

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

// Each goroutine changes random earlier versions, which the others change too. No version may notice.
func TestEveryVersionKeepsItsEntries(t *testing.T) {
	type version struct {
		m    Map[int, int]
		want map[int]int
	}
	grow := func(all []version, seed uint64) []version {
		random := rand.New(rand.NewPCG(seed, 1))
		for i := range 1000 {
			from, key := all[len(all)-1-random.IntN(min(len(all), 2))], random.IntN(600)
			next := version{from.m.With(key, i+1), maps.Clone(from.want)}
			if next.want[key] = i + 1; random.IntN(4) == 0 {
				next.m = from.m.Without(key)
				delete(next.want, key)
			}
			all = append(all, next)
		}
		return all
	}
	shared := grow([]version{{NewMap[int, int](cmp.Compare), map[int]int{}}}, 0)
	var wg sync.WaitGroup
	for seed := range uint64(3) {
		wg.Go(func() {
			for i, v := range grow(slices.Clone(shared), seed+1) {
				keys := slices.Sorted(maps.Keys(v.want))
				above := 0
				if at, _ := slices.BinarySearch(keys, 300); at < len(keys) {
					above = v.want[keys[at]]
				}
				if !maps.Equal(maps.Collect(v.m.All()), v.want) || !slices.Equal(slices.Collect(v.m.Keys()), keys) ||
					v.m.Len() != len(keys) || v.m.Get(300) != v.want[300] || v.m.Ceiling(300) != above {
					t.Errorf("version %d is %v, want %v", i, maps.Collect(v.m.All()), v.want)
					return
				}
			}
		})
	}
	wg.Wait()
}
