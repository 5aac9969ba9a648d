// Package priority has the priorities of messages in a queue, and the header that names them.
package priority

import (
	"bytes"
	"fmt"
	"math"
)

// Header is the header of a record that names its priority.
const Header = "balsa.priority"

// Level is a priority. More urgent levels are larger.
type Level int8

// The levels. The zero value is Normal.
const (
	Low Level = iota - 1
	Normal
	High
)

func (l Level) String() string {
	switch l {
	case Low:
		return "low"
	case High:
		return "high"
	default:
		return "normal"
	}
}

// Of returns the level that the value of a Header names, in any letter case. Other values mean
// Normal, because a broker must not lose a message for its header.
func Of(value []byte) Level {
	switch value = bytes.TrimSpace(value); {
	case bytes.EqualFold(value, []byte("high")):
		return High
	case bytes.EqualFold(value, []byte("low")):
		return Low
	}
	return Normal
}

// Parse reads a level that a person has named. Unlike Of, it refuses unknown names.
func Parse(text string) (Level, error) {
	level := Of([]byte(text))
	if level == Normal && !bytes.EqualFold(bytes.TrimSpace([]byte(text)), []byte("normal")) {
		return Normal, fmt.Errorf("%.40q is no priority: want high, normal or low", text)
	}
	return level, nil
}

// Rank returns the priority that the value of a Header has in a queue with numeric priorities.
// "high" and numbers above 255 are 255. "normal" and "low" are 0, as a missing header is. Other
// values are 0 too, and not ok.
func Rank(value []byte) (rank uint8, ok bool) {
	value = bytes.TrimSpace(value)
	n := 0
	for _, c := range value {
		if c < '0' || c > '9' {
			level := Of(value)
			if level == High {
				return math.MaxUint8, true
			}
			return 0, level == Low || bytes.EqualFold(value, []byte("normal"))
		}
		n = min(10*n+int(c-'0'), math.MaxUint8)
	}
	return uint8(n), len(value) > 0
}
