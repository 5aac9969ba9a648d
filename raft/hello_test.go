package raft

import (
	"testing"

	"balsa/internal/wire"
	"balsa/raft/internal/wiretest"
)

// Nodes of different releases exchange these bytes. Never change them.
func TestGoldenHellos(t *testing.T) {
	for _, c := range []struct {
		m    wire.Message
		want string
	}{
		{&hello{from: 1, to: -1, class: 2, incarnation: 3, cluster: "c"}, "62616c31 00000001 ffffffff 02 0000000000000003 63"},
		{&hello{class: 2, mark: markCall}, "62616c31 00000000 00000000 82 0000000000000000"},
		{&hello{class: 2, mark: markAnswer}, "62616c31 00000000 00000000 62 0000000000000000"},
	} {
		wiretest.Golden(t, c.m, c.want)
	}
}

func FuzzHello(f *testing.F) {
	f.Add(wire.Append(nil, &hello{from: 1, to: 2}))
	f.Fuzz(func(_ *testing.T, body []byte) { _, _ = decodeHello(body) })
}
