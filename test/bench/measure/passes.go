package measure

import "slices"

// Rotated returns the order of the peers in a pass. Each pass begins one peer later.
func Rotated[T any](peers []T, pass int) []T {
	if len(peers) == 0 {
		return nil
	}
	first := pass % len(peers)
	return slices.Concat(peers[first:], peers[:first])
}
