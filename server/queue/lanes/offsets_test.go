package lanes

import (
	"math/rand/v2"
	"slices"
	"testing"

	"balsa/server/queue/share"
)

// The rules are tested in package delivery, together with the reads that they need.

func TestOffsetsAtRandom(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var s offsets
		var want []share.Offset
		next := share.Offset(0)
		for range 400 {
			if random.IntN(100) < 40+int(seed%50) {
				r := share.Range{First: next + share.Offset(random.IntN(3)*random.IntN(1<<random.IntN(20)))}
				if random.IntN(10) == 0 {
					r.First = share.Offset(random.Int64N(int64(next) + 1))
				}
				r.Last = r.First + share.Offset(random.IntN(2)*random.IntN(9))
				s.add(r)
				for o := r.First; o <= r.Last; o++ {
					want = append(want, o)
				}
				next = max(next, r.Last+1)
				slices.Sort(want)
			} else if len(want) > 0 {
				to := want[random.IntN(min(len(want), 6))] + 1
				s.dropBelow(to)
				want = slices.DeleteFunc(want, func(o share.Offset) bool { return o < to })
			}
			if s.n != int64(len(want)) || s.n > 0 && (s.first().First != want[0] || !slices.Contains(want, s.first().Last)) {
				t.Fatalf("seed %d: %+v, want %v", seed, s, want)
			}
		}
	}
}

// The records of one key among ten thousand take three bytes each, and their memory is freed.
func TestOffsetsAreSmall(t *testing.T) {
	const n = 100_000
	var s offsets
	for i := range share.Offset(n) {
		s.add(share.Range{First: i * 10_000, Last: i * 10_000})
	}
	if size := s.size(); size > 4*n {
		t.Errorf("%d bytes for %d offsets", size, n)
	}
	if s.dropBelow((n - 10) * 10_000); s.size() > 200 {
		t.Errorf("%d bytes for 10 offsets", s.size())
	}
}

// Charges store the hashes of keys.
func TestKeyHashNeverChanges(t *testing.T) {
	got := []uint64{KeyHash(nil), KeyHash([]byte{}), KeyHash([]byte("a"))}
	if want := []uint64{0, 0xef46db3751d8e999, 0xd24ec4f1a98c6e5b}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
