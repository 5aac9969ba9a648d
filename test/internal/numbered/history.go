package numbered

import (
	"time"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
)

// Stored is one record as it was read back.
type Stored struct {
	Offset int64
	Value  []byte
}

// Checker adds the records of a topic to the history of a load, and passes that to check.Stream.
// Add every record of every partition in log order, then call Finish.
type Checker struct {
	events []*history.Event
	report Report
}

// Report is the outcome of a check.
type Report struct {
	Records      int64 // in the log
	Acknowledged int64
	err          error
}

// Err describes the violations. It returns nil if there are none.
func (r *Report) Err() error { return r.err }

// Checker returns a checker of everything that was written. Call it after Stop.
func (l *Load) Checker() *Checker { return l.CheckerAsOf(time.Now()) }

// CheckerAsOf returns a checker that misses only records that were acknowledged before a time. The
// load may still run.
func (l *Load) CheckerAsOf(point time.Time) *Checker {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &Checker{}
	for _, e := range l.sends {
		if e.Outcome == history.OK && e.End < point.Sub(l.began) {
			c.report.Acknowledged++
		} else {
			e = new(*e)
			e.Outcome, e.Offset = history.Unknown, -1
		}
		c.events = append(c.events, e)
	}
	return c
}

// Add takes the next record of a partition.
func (c *Checker) Add(partition int32, r Stored) {
	e := &history.Event{
		Op: history.Final, Client: "reader", Outcome: history.OK,
		Partition: partition, Offset: r.Offset, ID: history.Changed,
	}
	if id, err := DecodeValue(r.Value); err == nil {
		e.ID = id.String()
	}
	c.events = append(c.events, e)
	c.report.Records++
}

// Finish checks the history.
func (c *Checker) Finish() *Report {
	var found check.Report
	check.Stream{Complete: true}.Check(c.events, &found)
	c.report.err = found.Err(c.events)
	return &c.report
}
