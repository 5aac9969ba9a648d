package history

import (
	"crypto/sha256"
	"maps"
	"math"
	"slices"
	"time"

	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// Times and periods are in ms.
const (
	interval = int64(queueing.SampleInterval / time.Millisecond)
	minute   = 60_000
	hour     = 60 * minute
	// maxPeriod is the longest time between two rounds for which rates are computed.
	maxPeriod = 3 * interval

	// The last fineColumns are single rounds. Older columns are merged into minutes.
	fineColumns = 12
	maxColumns  = 62 + fineColumns
)

// Values that are not measurements.
const (
	unknown = queueing.UnknownCount
	absent  = -2 // the group did not read the topic
)

// digest stands for the name of a group, so that long names cost no memory. Zero: no group.
type digest [16]byte

func digestOf(name string) digest {
	if name == "" {
		return digest{}
	}
	sum := sha256.Sum256([]byte(name))
	return digest(sum[:16])
}

// key names a series: a topic, or a group in a topic. A re-created topic has another key.
type key struct {
	topic metadata.TopicID
	group digest
}

func (k key) isTopic() bool { return k.group == digest{} }

// The positions of the values in a column of a series. A topic has only the first.
const (
	inRate = iota
	outRate
	backlogSize
)

// width returns the number of values in a column.
func (k key) width() int {
	if k.isTopic() {
		return 1
	}
	return 3
}

// reading is the state of a series at one time, over all partitions.
type reading struct {
	end          int64 // the sum of the high watermarks; if it is negative, there are no numbers
	lag, delayed int64
	done         int64  // grows with each record that the group finishes
	epoch        uint32 // two values of done can be compared only if this is equal
	user         uint32 // a hash of the user for whom the series counts
	filtered     bool   // the group wants only some records
	reset        bool   // done may have jumped since the round before
}

// values returns the column for the period since an earlier reading.
func (r reading) values(before reading, period int64) [3]float32 {
	if r.end < 0 {
		return [3]float32{float32(r.end), float32(r.end), float32(r.end)}
	}
	v := [3]float32{unknown, unknown, float32(max(0, r.lag-r.delayed))}
	if before.end < 0 || period > maxPeriod {
		return v
	}
	in, out := r.end-before.end, r.done-before.done
	if r.epoch != before.epoch || r.reset {
		out = unknown
	}
	if r.filtered && out < 0 {
		return v
	}
	if r.filtered && in > 0 { // the wanted records are either done or in the lag
		in = min(in, r.lag-before.lag+out)
	}
	for i, n := range [...]int64{inRate: in, outRate: out} {
		if n >= 0 {
			v[i] = float32(n) * 1000 / float32(period)
		}
	}
	return v
}

// round has a reading for every series that is kept.
type round struct {
	previous, at int64 // previous is the time of the round before
	complete     bool  // every group of the cluster was measured
	readings     map[key]reading
}

// column is a period for which all series have values.
type column struct {
	at, period int64
	complete   bool // see round
}

// missing returns the value of a series that was not kept at that time.
func (c column) missing() float32 {
	if c.complete {
		return absent
	}
	return unknown
}

type series struct {
	last   reading
	values []float32 // key.width for each column
}

// measured reports whether some column has a number.
func (s *series) measured() bool {
	return slices.ContainsFunc(s.values, func(v float32) bool { return v >= 0 })
}

// store is the last hour of all series. It is a pure function of the rounds that it was given.
type store struct {
	columns []column
	series  map[key]*series
}

// last returns the time of the last round, or 0.
func (s *store) last() int64 {
	if len(s.columns) == 0 {
		return 0
	}
	return s.columns[len(s.columns)-1].at
}

// coverage returns how much of the hour before now has samples.
func (s *store) coverage(now int64) (sum int64) {
	for _, c := range s.columns {
		if c.period <= minute+maxPeriod { // a longer one is an outage
			sum += min(c.period, max(0, c.at-(now-hour)))
		}
	}
	return sum
}

// add appends a column, and forgets the series that the round does not have.
func (s *store) add(r *round) {
	period := r.at - s.last()
	for len(s.columns) > 0 && s.last() >= r.at { // a clock was set back
		s.remove(len(s.columns) - 1)
		period = math.MaxInt64
	}
	s.makeRoom(r.at)
	if s.series == nil {
		s.series = map[key]*series{}
	}
	maps.DeleteFunc(s.series, func(k key, _ *series) bool { _, kept := r.readings[k]; return !kept })
	for k, now := range r.readings {
		one := s.series[k]
		if one == nil {
			one = s.newSeries(k)
			s.series[k] = one
		}
		v := now.values(one.last, period)
		one.last, one.values = now, append(one.values, v[:k.width()]...)
	}
	c := column{at: r.at, period: r.at - s.last(), complete: r.complete}
	if len(s.columns) == 0 {
		c.period = interval
	}
	s.columns = append(s.columns, c)
}

func (s *store) newSeries(k key) *series {
	one := &series{last: reading{end: unknown}, values: make([]float32, 0, maxColumns*k.width())}
	for _, c := range s.columns {
		for range k.width() {
			one.values = append(one.values, c.missing())
		}
	}
	return one
}

// makeRoom merges and removes old columns, so that one more fits.
func (s *store) makeRoom(now int64) {
	if i := len(s.columns) - fineColumns; i > 0 && s.columns[i-1].at/minute == s.columns[i].at/minute {
		s.merge(i)
	}
	for len(s.columns) >= maxColumns || len(s.columns) > 0 && s.columns[0].at < now-hour-minute {
		s.remove(0)
	}
}

// merge extends a column over the one before it. It keeps its backlog, and gets the mean rates.
func (s *store) merge(i int) {
	earlier, later := s.columns[i-1], &s.columns[i]
	later.period += earlier.period
	later.complete = later.complete && earlier.complete
	weight := float32(earlier.period) / float32(later.period)
	for k, one := range s.series {
		for j := range min(k.width(), backlogSize) {
			a, b := one.values[(i-1)*k.width()+j], &one.values[i*k.width()+j]
			if a >= 0 && *b >= 0 {
				*b += float32((a - *b) * weight) // the conversion rounds alike on all processors
			} else if a != *b {
				*b = unknown
			}
		}
	}
	s.remove(i - 1)
}

func (s *store) remove(i int) {
	s.columns = slices.Delete(s.columns, i, i+1)
	for k, one := range s.series {
		one.values = slices.Delete(one.values, i*k.width(), (i+1)*k.width())
	}
}

// samples adds up series. It begins with the first column that has a number.
func (s *store) samples(keys []key) (all []queueing.Sample) {
	sums := slices.Repeat([][3]float64{{absent, absent, absent}}, len(s.columns))
	for _, k := range keys {
		one := s.series[k]
		for i, c := range s.columns {
			for j := range k.width() {
				v := c.missing()
				if one != nil {
					v = one.values[i*k.width()+j]
				}
				sums[i][j] = addValues(sums[i][j], float64(v))
			}
		}
	}
	rate := func(v float64) float64 { return max(unknown, math.Round(v*1000)/1000) }
	for i, c := range s.columns {
		if v := sums[i]; len(all) > 0 || slices.Max(v[:]) >= 0 {
			all = append(all, queueing.Sample{
				Time: time.Unix(c.at/1000, 0).UTC(), Seconds: (c.period + 500) / 1000,
				Backlog: max(unknown, int64(v[backlogSize])), In: rate(v[inRate]), Out: rate(v[outRate]),
			})
		}
	}
	return all
}

func addValues(a, b float64) float64 {
	switch {
	case a == unknown || b == unknown:
		return unknown
	case a == absent || b == absent:
		return max(a, b)
	}
	return a + b
}
