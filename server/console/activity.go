package console

import (
	"net/url"
	"slices"
	"time"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// history is the last hour of a topic or a group, for the templates of activity.html.
type history struct {
	operator.History

	zone *time.Location
}

// Began says since when the backlog grows or is stalled.
func (h history) Began() string { return h.SinceText(h.zone) }

// chart is the input of chart.js.
type chart struct {
	Labels []string     `json:"labels"`
	Unit   string       `json:"unit"`
	Data   [][]*float64 `json:"data"` // the times in s since 1970, then a row for each label; nil is a gap
}

func (c *chart) add(at time.Time, values ...float64) {
	if c.Data == nil {
		c.Data = make([][]*float64, 1+len(c.Labels))
	}
	for i, v := range append([]float64{float64(at.Unix())}, values...)[:len(c.Data)] {
		if v < 0 {
			c.Data[i] = append(c.Data[i], nil)
		} else {
			c.Data[i] = append(c.Data[i], &v)
		}
	}
}

// Empty reports whether there is nothing to draw.
func (c *chart) Empty() bool {
	return c.Data == nil || !slices.ContainsFunc(c.Data[1], func(v *float64) bool { return v != nil })
}

// BacklogChart ends with the present backlog.
func (h history) BacklogChart(label string) *chart {
	c := &chart{Labels: []string{label}}
	samples := h.Samples
	if n := len(samples); n > 0 && h.Now.After(samples[n-1].Time) {
		seconds := int64(h.Now.Sub(samples[n-1].Time).Seconds())
		now := queueing.Sample{Time: h.Now, Seconds: seconds, Backlog: h.Backlog, In: queueing.UnknownCount}
		samples = append(samples[:n:n], now)
	}
	for i, s := range samples {
		if i > 0 && s.FollowsOutage() {
			c.add(s.Time.Add(-time.Second), queueing.UnknownCount)
		}
		c.add(s.Time, float64(s.Backlog))
	}
	return c
}

// RateChart has the rate in, and with a second label the rate out.
func (h history) RateChart(labels ...string) *chart {
	c := &chart{Labels: labels, Unit: "/s"}
	for _, s := range h.Samples {
		c.add(s.Time, s.In, s.Out)
	}
	if n := len(h.Samples); n > 0 && h.Now.After(h.Samples[n-1].Time) {
		c.add(h.Now, queueing.UnknownCount, queueing.UnknownCount)
	}
	return c
}

// queueActivity is the data of the templates "activity" and "activity cells".
type queueActivity struct {
	history

	Workers int64
	Parked  bool // the messages are dead letters, which need no worker
	Clients []operator.WorkerClient
	Refresh string // URL
}

// activities returns the activity for each element of stats.
func (v *visit) activities(stats ...queue.Stats) []queueActivity {
	all, zone := make([]queueActivity, len(stats)), v.now().Location()
	for i, a := range v.ops.QueueActivity(v.r.Context(), stats) {
		refresh := queueURL(stats[i].Queue, "/activity", stats[i].Group, nil)
		all[i] = queueActivity{history{a.History, zone}, a.Workers, stats[i].HoldsDeadLetters, a.Clients(), refresh}
	}
	return all
}

// refreshActivity answers the template "activity", which loads itself again.
func (v *visit) refreshActivity() error {
	stats, err := v.queueStats()
	if err != nil {
		return err
	}
	v.answer("activity", "activity", "", "", v.activities(stats.Stats)[0])
	return nil
}

// trafficPage shows how many messages a topic got in the last hour.
type trafficPage struct {
	topicHead

	History history
	Refresh string // URL
}

func (v *visit) traffic() error {
	head, t, _, err := v.topicHead("traffic")
	if err != nil {
		return err
	}
	page := &trafficPage{
		topicHead: head, History: history{v.ops.TopicHistory(v.r.Context(), t.Name)[0], v.now().Location()},
		Refresh: "/topics/" + url.PathEscape(t.Name) + "/traffic",
	}
	v.answer(v.wanted("traffic"), "traffic", "topics", t.Name, page)
	return nil
}
