package filter

import (
	"bytes"
	"time"

	"balsa/log/batch"
)

// Estimates of the time that parts of a comparison take at most on one processor.
const (
	nameCost       = 3 * time.Nanosecond   // to compare the name of a header
	conditionCost  = 20 * time.Nanosecond  // to call a condition
	textCost       = 10 * time.Nanosecond  // for a byte of a condition that is compared by characters or words
	searchCost     = 25 * time.Nanosecond  // for a byte of a value in which a pattern searches words
	copyCost       = 1 * time.Nanosecond   // for a byte of a value that is copied, or searched for a dot
	parseCost      = 100 * time.Nanosecond // for a number or an address
	hardNumberCost = 50 * time.Microsecond // for a number that strconv can only round with long arithmetic
)

// cost is the time that conditions take for one value.
type cost struct {
	fixed, perByte time.Duration
	numbers        int // of conditions that parse the value as a number
}

// plainDigits is the length of the longest number without an exponent that is always quick to parse.
const plainDigits = 19

func (c *cost) of(value []byte) time.Duration {
	number := parseCost
	if c.numbers > 0 && len(value) <= maxDigits && (len(value) > plainDigits || bytes.ContainsAny(value, "eE")) && numeral(value) {
		number = hardNumberCost
	}
	return conditionCost + c.fixed + c.perByte*time.Duration(len(value)) + number*time.Duration(c.numbers)
}

// Cost estimates the longest time that Matches takes for a record. That is well below a microsecond
// for usual policies and records. But clients choose both, and a thousand conditions on a header of
// a megabyte take seconds. Cost itself compares no values.
func (p *Policy) Cost(r *batch.Record) (total time.Duration) {
	for i := range p.fields {
		f := &p.fields[i]
		if f.name == Key {
			total += f.cost.of(r.Key)
			continue
		}
		for j := range r.Headers {
			if total += nameCost; string(r.Headers[j].Key) == f.name {
				total += f.cost.of(r.Headers[j].Value) + f.cost.ofList(r.Headers[j].Value)
			}
		}
	}
	for _, alternatives := range p.either {
		for _, alternative := range alternatives {
			total += conditionCost + alternative.Cost(r)
		}
	}
	return total
}
