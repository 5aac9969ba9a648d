package measure

import (
	"os"
	"strconv"
	"strings"
)

// Ticks is the time of all processors since the machine has started.
type Ticks struct {
	all    uint64
	stolen uint64 // a virtual processor was ready, and its host ran something else
}

// ReadTicks reads /proc/stat. On a system without that file no time is ever stolen.
func ReadTicks() Ticks {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return Ticks{}
	}
	return parseTicks(string(stat))
}

// parseTicks reads the first line. It leaves out the fields after steal: they count the time of
// guests, which the user time includes.
func parseTicks(stat string) Ticks {
	const steal = 8
	line, _, _ := strings.Cut(stat, "\n")
	fields := strings.Fields(line)
	if len(fields) <= steal || fields[0] != "cpu" {
		return Ticks{}
	}
	var t Ticks
	for _, field := range fields[1 : steal+1] {
		n, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return Ticks{}
		}
		t.all, t.stolen = t.all+n, n
	}
	return t
}

// StealSince returns the steal time since an earlier reading, as a fraction of all processor time.
func (t Ticks) StealSince(before Ticks) float64 {
	if t.all <= before.all || t.stolen < before.stolen {
		return 0
	}
	return float64(t.stolen-before.stolen) / float64(t.all-before.all)
}
