package main

import (
	"time"

	"balsa/cmd/balsa/internal/show"
)

// countPatience limits the time for counting the data of a question. Data without a leader can still
// be deleted.
const countPatience = 2 * time.Second

// lossOf names something with the number of messages or records in it, for confirmLoss. A negative
// number is unknown, as while a partition has no leader. Then data may be lost, too.
func lossOf(what string, n int64, unit string) string {
	switch {
	case n < 0:
		return what + " with all its " + unit + "s"
	case n > 0:
		return what + " with " + show.Plural(n, unit)
	}
	return ""
}

// addKnown adds two counts. If one is unknown (negative), the sum is -1.
func addKnown(a, b int64) int64 {
	if a < 0 || b < 0 {
		return -1
	}
	return a + b
}
