package operator

import (
	"maps"
	"slices"
	"time"

	"balsa/protocol/rules/queueing"
)

// RateSum adds up the rates of topics or of groups, of which some may be unknown.
type RateSum struct {
	PerSecond float64 // the sum of the known rates of the last minute
	Partial   bool    // a rate is unknown

	periods map[int64]float64 // by their end, in seconds since 1970; -1: unknown
}

// add adds a present rate and its samples. A period is unknown if it is so in one sample.
func (r *RateSum) add(present float64, samples []queueing.Sample, rate func(queueing.Sample) float64) {
	r.PerSecond, r.Partial = r.PerSecond+max(present, 0), r.Partial || present < 0
	if r.periods == nil {
		r.periods = map[int64]float64{}
	}
	for _, s := range samples {
		if at, value := s.Time.Unix(), rate(s); value < 0 || r.periods[at] < 0 {
			r.periods[at] = queueing.UnknownCount
		} else {
			r.periods[at] += value
		}
	}
}

// Traffic returns the last hour of In and Out. The samples have no backlog.
func (f *Flow) Traffic() (all []queueing.Sample) {
	ends := slices.AppendSeq(slices.Collect(maps.Keys(f.In.periods)), maps.Keys(f.Out.periods))
	slices.Sort(ends)
	for _, at := range slices.Compact(ends) {
		all = append(all, queueing.Sample{
			Time: time.Unix(at, 0), Backlog: queueing.UnknownCount, In: f.In.at(at), Out: f.Out.at(at),
		})
	}
	return all
}

func (r *RateSum) at(end int64) float64 {
	if value, known := r.periods[end]; known {
		return value
	}
	return queueing.UnknownCount
}
