package loadgen

import (
	"math/rand/v2"
	"slices"
)

// payloads are random, so that compression cannot flatter a result. They are cut from one block,
// because making random bytes costs more than sending them.
type payloads struct {
	block  []byte
	sizes  []int
	made   int
	offset int
}

func newPayloads(sizes []int, seed uint64) *payloads {
	block := make([]byte, max(4<<20, 2*slices.Max(sizes)))
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(block) // never fails
	return &payloads{block: block, sizes: sizes}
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
