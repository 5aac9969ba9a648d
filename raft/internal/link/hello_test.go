package link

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
		{
			&Hello{From: 1, To: -1, Class: 2, Incarnation: 3, Cluster: "c"},
			"62616c31 00000001 ffffffff 02 0000000000000003 63",
		},
		{&Hello{Class: 2, Mark: MarkCall}, "62616c31 00000000 00000000 82 0000000000000000"},
		{&Hello{Class: 2, Mark: markAnswer}, "62616c31 00000000 00000000 62 0000000000000000"},
	} {
		wiretest.Golden(t, c.m, c.want)
	}
}

func FuzzHello(f *testing.F) {
	f.Add(wire.Append(nil, &Hello{From: 1, To: 2}))
	f.Fuzz(func(_ *testing.T, body []byte) { _, _ = DecodeHello(body) })
}
