package share

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Adopt changes no state, however far the replica is behind and wherever it has cut its chunks.
// When the replica has caught up, the Leader has no chunk of its own.
func TestAdopt(t *testing.T) {
	rounds := int64(10)
	if testing.Short() {
		rounds = 2
	}
	for name, first := range map[string]int{"small chunks": 500, "large chunks": manyDelays - 500} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			delay := func(l *Leader, n int) Change {
				records := make([]Record, n)
				for i := range records {
					records[i] = Record{Offset: l.End() + Offset(i), DeliverAt: 1 + random.Int64N(1<<35)}
				}
				return l.Delay(records)
			}
			replica := New(0)
			l := NewLeader(replica)
			replica.Apply(delay(l, first))
			var behind []Change
			for round := range rounds {
				for range 20 {
					o := l.End() - 1 - Offset(random.IntN(400))
					behind = append(behind, delay(l, random.IntN(50)), l.Skip([]Range{{o, o + Offset(random.IntN(40))}}))
				}
				behind = append(behind, l.Tick(round<<26, Policy{}))
				n := random.IntN(len(behind))
				for _, c := range behind[:n] {
					replica.Apply(c)
				}
				if behind = behind[n:]; round%4 == 0 { // decoding cuts the chunks elsewhere
					replica, _, _ = Decode(replica.AppendTo(nil))
				}
				adopt(t, l, replica)
			}
			for _, c := range behind {
				replica.Apply(c)
			}
			adopt(t, l, replica)
			if l.index.own != 0 || l.ShouldAdopt() || !bytes.Equal(l.p.AppendTo(nil), replica.AppendTo(nil)) {
				t.Errorf("the Leader has %d chunks of its own, or differs from the replica", l.index.own)
			}
		})
	}
}

func adopt(t *testing.T, l *Leader, replica *Partition) {
	t.Helper()
	before := l.p.AppendTo(nil)
	l.Adopt(replica)
	if err := l.p.verify(); err != nil || !bytes.Equal(l.p.AppendTo(nil), before) {
		t.Fatalf("Adopt has changed the window (%v)", err)
	}
}
