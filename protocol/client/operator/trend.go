package operator

import (
	"math"
	"time"

	"balsa/protocol/rules/queueing"
)

// Trend is the direction of a backlog. The empty Trend is unknown.
type Trend string

// The trends.
const (
	CaughtUp  Trend = "caught_up" // there is no backlog, or only that of a few seconds
	Shrinking Trend = "shrinking"
	Steady    Trend = "steady"
	Growing   Trend = "growing"
	Stalled   Trend = "stalled" // there is a backlog, and the group finishes nothing
)

const (
	rateSeconds   = 60                          // the period of the present rates
	commitSeconds = 5                           // consumers commit that often, by default
	staleAfter    = 3 * queueing.SampleInterval // an older sample says nothing about the present
)

// newHistory judges samples. backlog is the present one.
func newHistory(samples []queueing.Sample, backlog int64, now time.Time) History {
	return judgePeriod(samples, backlog, now, rateSeconds)
}

// newBusyHistory is newHistory for workers that hold messages. If their jobs take long, the last
// minute says too little, so it judges a quarter of an hour.
func newBusyHistory(samples []queueing.Sample, backlog int64, now time.Time) History {
	const slow = 2.0 / rateSeconds
	h := newHistory(samples, backlog, now)
	if long := judgePeriod(samples, backlog, now, 15*rateSeconds); h.Out < slow && long.Out > 0 && long.Out < slow {
		return long
	}
	return h
}

// withoutStall withdraws the trend Stalled, for a backlog in which no message may be waiting.
func (h History) withoutStall() History {
	if h.Trend == Stalled {
		h.Trend, h.Since = Steady, time.Time{}
	}
	return h
}

func judgePeriod(samples []queueing.Sample, backlog int64, now time.Time, seconds int64) History {
	h := History{Samples: samples, Now: now, Backlog: backlog, EmptySeconds: queueing.UnknownCount}
	recent := latestSamples(samples, now, seconds)
	h.In = meanRate(recent, func(s queueing.Sample) float64 { return s.In })
	h.Out = meanRate(recent, func(s queueing.Sample) float64 { return s.Out })
	switch {
	case backlog == 0:
		h.Trend, h.EmptySeconds = CaughtUp, 0
	case backlog > 0 && h.Out >= 0 && len(samples) > 1:
		h.judge(samples[max(0, len(samples)-len(recent)-1):])
	}
	return h
}

func latestSamples(samples []queueing.Sample, now time.Time, seconds int64) []queueing.Sample {
	i := len(samples)
	if i == 0 || now.Sub(samples[i-1].Time) > staleAfter {
		return nil
	}
	for ; i > 0 && seconds > 0; i-- {
		seconds -= samples[i-1].Seconds
	}
	return samples[i:]
}

// meanRate returns the mean of the samples since the last gap.
func meanRate(samples []queueing.Sample, rate func(queueing.Sample) float64) float64 {
	var sum, seconds float64
	for i := len(samples) - 1; i >= 0 && rate(samples[i]) >= 0; i-- {
		sum += rate(samples[i]) * float64(samples[i].Seconds)
		seconds += float64(samples[i].Seconds)
	}
	if seconds <= 0 {
		return queueing.UnknownCount
	}
	return math.Round(sum/seconds*1000) / 1000
}

// judge sets the trend. It goes by the backlog and not by In, which includes delayed messages.
func (h *History) judge(recent []queueing.Sample) {
	recent = recent[trendStart(recent):]
	first, last := recent[0], recent[len(recent)-1]
	if !first.Time.Before(last.Time) {
		return
	}
	out := meanRate(recent[1:], func(s queueing.Sample) float64 { return s.Out })
	growth := float64(last.Backlog-first.Backlog) / last.Time.Sub(first.Time).Seconds()
	noise := out / 50
	switch {
	case float64(h.Backlog) <= last.Out*commitSeconds:
		h.Trend, h.EmptySeconds = CaughtUp, 0
	case last.Backlog == 0: // the backlog is newer than the last sample
	case out == 0:
		h.Trend, h.Since = Stalled, stalledSince(h.Samples)
	case growth > noise:
		h.Trend, h.Since = Growing, growingSince(h.Samples)
	case growth < -noise: // a purge is not the work of the group, so out is the limit
		h.Trend, h.EmptySeconds = Shrinking, math.Ceil(float64(h.Backlog)/min(-growth, out))
	default:
		h.Trend = Steady
	}
}

// trendStart returns the first of the samples that decide the trend. If the backlog has fallen
// twice in a row, an earlier burst does not count.
func trendStart(samples []queueing.Sample) int {
	last := len(samples) - 1
	first := last
	for first > 0 && samples[first].Out >= 0 && samples[first-1].Backlog >= 0 {
		first--
	}
	peak := last
	for peak > first && samples[peak-1].Backlog > samples[peak].Backlog {
		peak--
	}
	if last-peak >= 2 {
		return peak
	}
	return first
}

// growingSince goes back while the backlog gets clearly lower, across gaps and short pauses.
func growingSince(samples []queueing.Sample) time.Time {
	const pauseSeconds = 180
	last := samples[len(samples)-1]
	low, pause := last, int64(0)
	for i := len(samples) - 2; i >= 0 && pause < pauseSeconds; i-- {
		switch s := samples[i]; {
		case s.Backlog < 0:
		case low.Backlog-s.Backlog > (last.Backlog-low.Backlog)/100:
			low, pause = s, 0
		default:
			pause += s.Seconds
		}
	}
	return low.Time
}

// stalledSince goes back while there is a backlog and nothing is finished. It crosses a gap if the
// backlog has not fallen meanwhile.
func stalledSince(samples []queueing.Sample) time.Time {
	since := samples[len(samples)-1]
	for i := len(samples) - 2; i >= 0 && since.Out <= 0; i-- {
		s := samples[i]
		if s.Backlog == 0 || since.Out < 0 && s.Backlog > since.Backlog {
			break
		}
		if s.Backlog > 0 {
			since = s
		}
	}
	return since.Time
}
