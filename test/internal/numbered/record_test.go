package numbered

import (
	"errors"
	"math/rand/v2"
	"testing"
)

func TestValueRoundTrip(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 100 {
		id := ID{rng.Int32(), rng.Int32(), rng.Int64()}
		v := EncodeValue(id, 100, rng)
		got, err := DecodeValue(v)
		if err != nil || got != id {
			t.Fatalf("DecodeValue(EncodeValue(%v)) = %v, %v", id, got, err)
		}
		for bit := range 8 * len(v) {
			v[bit/8] ^= 1 << (bit % 8)
			if _, err := DecodeValue(v); !errors.Is(err, errValue) {
				t.Fatalf("bit %d flipped: error %v", bit, err)
			}
			v[bit/8] ^= 1 << (bit % 8)
		}
	}
}
