package loadgen

import (
	"math/rand/v2"
	"slices"
)

// Random returns n bytes that compression cannot shorten. The same seed gives the same bytes.
func Random(n int, seed uint64) []byte {
	block := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(block) // never fails
	return block
}

// payloads cuts values from one random block, because making random bytes costs more than sending
// them.
type payloads struct {
	block  []byte
	sizes  []int
	made   int
	offset int
}

func newPayloads(sizes []int, seed uint64) *payloads {
	return &payloads{block: Random(max(4<<20, 2*slices.Max(sizes)), seed), sizes: sizes}
}

// next returns a value that the caller must not change.
func (p *payloads) next() []byte {
	size := p.sizes[p.made%len(p.sizes)]
	if p.offset+size > len(p.block) {
		p.offset = (p.offset + 61) % 1024 % size // so that the values differ from those of the last round
	}
	value := p.block[p.offset : p.offset+size : p.offset+size]
	p.made++
	p.offset += size
	return value
}
