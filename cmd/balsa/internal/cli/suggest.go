package cli

import "balsa/internal/human"

// Suggest returns the candidate that is closest to word in edits, or "" if none is close enough to
// be a typo of it.
func Suggest(word string, candidates []string) string {
	best, bestDistance := "", max(2, len(word)/3)+1
	for _, candidate := range candidates {
		if d := human.EditDistance(word, candidate); d < bestDistance {
			best, bestDistance = candidate, d
		}
	}
	return best
}
