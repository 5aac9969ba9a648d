package metadata

import "slices"

// maxRecent bounds the entries whose nonces a Machine remembers. It keeps at least half as many.
const maxRecent = 8192

// recentEntries are the last entries that took effect, oldest first.
type recentEntries struct {
	after   uint64 // the list has every entry after the image with this version
	entries []recentEntry
}

type recentEntry struct{ nonce, version uint64 }

func (r *recentEntries) add(nonce, version uint64) {
	if len(r.entries) == maxRecent {
		r.after = r.entries[maxRecent/2-1].version
		r.entries = slices.Delete(r.entries, 0, maxRecent/2)
	}
	r.entries = append(r.entries, recentEntry{nonce, version})
}

// AppliedBetween returns the nonces of the entries that led from the image with one version to the
// image with a later one. complete is false if some may be missing, because they are too old or
// came in a snapshot.
func (m *Machine) AppliedBetween(from, to uint64) (nonces []uint64, complete bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range slices.Backward(m.recent.entries) {
		if e.version <= from {
			break
		}
		if e.version <= to {
			nonces = append(nonces, e.nonce)
		}
	}
	return nonces, from >= m.recent.after
}
