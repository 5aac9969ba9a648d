package console

import (
	"strconv"
	"time"

	"balsa/internal/human"
)

// position is a place in a partition: an offset, or a time if at is not zero.
type position struct {
	offset int64
	at     time.Time
}

// firstYear is the earliest year that a plain number may mean.
const firstYear = 2001

// parsePosition reads an offset or a time. end is the highest end offset of the partitions. A
// number beyond it may be a time, such as the output of `date +%s`.
func parsePosition(text string, now time.Time, end int64) (position, error) {
	at, err := human.Time(text, now, human.Past)
	if n, notNumber := strconv.ParseUint(text, 10, 63); notNumber == nil && (int64(n) <= end || err != nil || at.Year() < firstYear) {
		return position{offset: int64(n)}, nil
	}
	return position{offset: -1, at: at}, err
}
