package lanes

// recentTurns is how many turns are remembered. So many new keys can overtake a waiting one at
// most.
const recentTurns = 32

// turns numbers the turns of a fair group. The lane with the lowest number goes next.
type turns struct {
	last int64
	keys [recentTurns]uint64 // of the recent turns, by their number
}

// give returns the number of a new turn of a key.
func (t *turns) give(key uint64) int64 {
	t.last++
	t.keys[t.last%recentTurns] = key
	return t.last
}

// forget makes the recent turns of a key count as those of no key.
func (t *turns) forget(key uint64) {
	for i := range t.keys {
		if t.keys[i] == key {
			t.keys[i] = ^key
		}
	}
}

// join returns the number for a new lane: that of its key's last turn. If that is forgotten, the lane
// goes before all that had a recent one. So a quiet key gets the next free worker.
func (t *turns) join(key uint64) int64 {
	turn := t.last
	for turn > t.last-recentTurns && (turn <= 0 || t.keys[turn%recentTurns] != key) {
		turn--
	}
	t.give(key) // the next new lane goes behind this one
	return turn
}
