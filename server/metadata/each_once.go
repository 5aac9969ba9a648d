package metadata

import "iter"

// eachOnce iterates over the distinct items of a request, each with its number of occurrences. As in
// Kafka, an item that occurs more than once gets one answer, an error.
func eachOnce[T any, K comparable](items []T, key func(*T) K) iter.Seq2[*T, int] {
	return func(yield func(*T, int) bool) {
		times := make(map[K]int, len(items))
		for i := range items {
			times[key(&items[i])]++
		}
		for i := range items {
			k := key(&items[i])
			if n := times[k]; n > 0 && !yield(&items[i], n) {
				return
			}
			times[k] = 0
		}
	}
}
