package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
)

const (
	// overviewTime limits the requests of the overview. Numbers that take longer are unknown.
	overviewTime = 8 * time.Second
	// An open overview waits refreshFactor times as long as it took, so that it costs a large cluster
	// little. It waits at least minRefresh, and at most maxRefresh.
	refreshFactor = 20
	minRefresh    = 5 * time.Second
	maxRefresh    = 30 * time.Second

	maxFindings  = 6 // on the overview; the page Cluster has all
	maxOverviews = 4 // that measure at once
)

// overviewPage is the start page. It shows no error: a part that cannot be read is unknown.
type overviewPage struct {
	Health   *operator.Health // nil: unknown
	Findings []operator.Finding
	Flow     *operator.Flow // nil: unknown
	Problem  *plainError    // why Health or Flow is unknown
	Refresh  int            // seconds
	Now      time.Time
}

func (v *visit) overview() error {
	began, page := time.Now(), &overviewPage{Now: v.now()}
	ctx, cancel := context.WithTimeout(v.r.Context(), overviewTime)
	defer cancel()
	var noHealth, noFlow error
	var measuring sync.WaitGroup
	measuring.Go(func() { page.Flow, noFlow = v.measureFlow(ctx) })
	page.Health, noHealth = v.ops.Health(ctx, 0)
	measuring.Wait()
	if noHealth != nil {
		page.Problem = explain(noHealth)
	} else if page.Findings = page.Health.Findings(); noFlow != nil {
		page.Problem = explain(noFlow)
	}
	if f := page.Flow; f != nil && page.Limited() { // the missing groups and dead-letter topics may be hidden ones
		f.Dead.Partial = f.Dead.Partial || f.Unpaired
		if f.Groups == 0 && f.Queues == 0 {
			f.Backlog.Partial, f.Out.Partial = true, true
		}
	}
	page.Refresh = int(min(max(refreshFactor*time.Since(began), minRefresh), maxRefresh).Seconds())
	if !page.sound() { // it was slow because it waited, and people watch for the recovery
		page.Refresh = int(minRefresh.Seconds())
	}
	v.answer(v.wanted("summary"), "overview", "overview", "Overview", page)
	return nil
}

func (v *visit) measureFlow(ctx context.Context) (*operator.Flow, error) {
	if kafkaerr.StaysIsolated(ctx, v.config.Isolation) {
		return nil, kafkaerr.ErrIsolated
	}
	done, err := v.measuring.take(ctx, bounds.Caller(v.caller.Principal))
	if err != nil {
		return nil, ctx.Err()
	}
	defer done()
	return v.ops.Flow(ctx)
}

// sound says whether the cluster is known to serve.
func (p *overviewPage) sound() bool { return p.Health != nil && p.Health.Healthy }

// Limited says whether the user may lack the right to see some topics or groups.
func (p *overviewPage) Limited() bool {
	return p.Health == nil || p.Health.Refused || p.Health.Hidden > 0
}

// Empty says whether the user has nothing to look at yet.
func (p *overviewPage) Empty() bool {
	f := p.Flow
	return f != nil && p.Health != nil && f.Topics+f.Queues+f.WithDead == 0 && f.Groups <= 0
}

// verdict is the headline of the overview. Class is good, warn, bad or unknown.
type verdict struct{ Class, Text string }

// Verdict calls a cluster healthy only if every node has reported on itself.
func (p *overviewPage) Verdict() verdict {
	h, silent := p.Health, func(n operator.Node) bool { return n.Report == nil }
	switch {
	case h == nil:
		return verdict{"unknown", "The health of the cluster is unknown"}
	case h.Isolated:
		return verdict{"bad", "This node has lost contact with its cluster"}
	case !h.Healthy:
		return verdict{"bad", "The cluster is unhealthy"}
	case len(p.Findings) > 0 && p.Findings[0].Fault:
		return verdict{"bad", "The cluster serves, but has a fault"}
	case h.Refused:
		return verdict{"unknown", "No fault in the parts that you may see"}
	case slices.ContainsFunc(h.Nodes, silent):
		return verdict{"unknown", "The cluster serves, but not every node reports its health"}
	case len(p.Findings) > 0:
		return verdict{"warn", "The cluster is healthy, with " + plural(len(p.Findings), "warning")}
	}
	return verdict{"good", "The cluster is healthy"}
}

// Shown returns the first findings, and More counts the others. Warnings wait while there are faults.
// At an isolated node the first fault is the only sure one.
func (p *overviewPage) Shown() []operator.Finding {
	n := len(p.Findings)
	if warning := slices.IndexFunc(p.Findings, func(f operator.Finding) bool { return !f.Fault }); warning > 0 {
		n = warning
	}
	if p.Health != nil && p.Health.Isolated {
		n = min(n, 1)
	}
	return p.Findings[:min(n, maxFindings)]
}

func (p *overviewPage) More() int { return len(p.Findings) - len(p.Shown()) }

// Contents links the lists that have something, as in "3 queues".
func (p *overviewPage) Contents() (links []link) {
	add := func(n int, thing string) {
		if n > 0 {
			links = append(links, link{plural(n, thing), "/" + thing + "s"})
		}
	}
	if f := p.Flow; f != nil {
		add(f.Topics, "topic")
		add(f.Groups, "group")
		add(f.Queues, "queue")
	}
	return links
}

// Address returns the address at which Kafka clients reach a node that is up.
func (p *overviewPage) Address() string {
	nodes := p.Health.Nodes
	if i := slices.IndexFunc(nodes, func(n operator.Node) bool { return !n.Down() }); i >= 0 {
		return nodes[i].Address
	}
	return ""
}

// TrafficChart has the total rates. Without any group it has only the rate in.
func (p *overviewPage) TrafficChart() *chart {
	h := history{History: operator.History{Samples: p.Flow.Traffic(), Now: p.Now}}
	if slices.ContainsFunc(h.Samples, func(s queueing.Sample) bool { return s.Out >= 0 }) {
		return h.RateChart("In", "Out")
	}
	return h.RateChart("In")
}

// backlogRow is a row of the table of backlogs.
type backlogRow struct {
	history

	Name, URL string
	Group     string // of a queue that has several; else empty
	Kind      string
}

func (p *overviewPage) Backlogs() (rows []backlogRow) {
	for _, b := range p.Flow.Backlogs {
		row := backlogRow{history: history{b.History, p.Now.Location()}}
		row.Name, row.URL, row.Kind = b.Group.Name, group{Group: b.Group}.URL(), "group"
		if b.Queue != "" {
			row.Name, row.URL, row.Kind = b.Queue, queueURL(b.Queue, "", b.Group.Name, nil), "queue"
		}
		if row.Name != b.Group.Name {
			row.Group = b.Group.Name
		}
		rows = append(rows, row)
	}
	return rows
}

// Sparkline returns an SVG path of the backlog, in a box of 100 by 20. It is empty without two samples.
func (r backlogRow) Sparkline() string {
	n, peak := len(r.Samples), int64(1)
	if n < 2 || !r.Samples[0].Time.Before(r.Samples[n-1].Time) {
		return ""
	}
	for _, s := range r.Samples {
		peak = max(peak, s.Backlog)
	}
	var path strings.Builder
	first, period, verb := r.Samples[0].Time, r.Samples[n-1].Time.Sub(r.Samples[0].Time), 'M'
	for _, s := range r.Samples {
		if s.Backlog < 0 || s.FollowsOutage() {
			verb = 'M'
		}
		if s.Backlog >= 0 {
			x, y := 100*s.Time.Sub(first).Seconds()/period.Seconds(), 19-18*float64(s.Backlog)/float64(peak)
			fmt.Fprintf(&path, "%c%.1f %.1f", verb, x, y)
			verb = 'L'
		}
	}
	return path.String()
}

// lettersRow is a row of the table of dead letters.
type lettersRow struct {
	Name, URL string
	Note      string // names the sources, unless Name is the only one
	Count     int64
}

func (p *overviewPage) Letters() (rows []lettersRow) {
	for _, l := range p.Flow.Letters {
		row := lettersRow{l.Topic, "/topics/" + l.Topic, l.Of.String(), l.Count}
		if len(l.Of.Queues) == 1 && l.Topic == l.Of.Queues[0]+queue.DeadLetterSuffix && len(l.Of.Groups) == 0 {
			row.Name, row.URL, row.Note = l.Of.Queues[0], queueURL(l.Of.Queues[0], "/dead", "", nil), ""
		} else if l.IsQueue {
			row.URL = queueURL(l.Topic, "", "", nil)
		}
		rows = append(rows, row)
	}
	return rows
}

// BackupAge returns the age of the latest point that a restore is sure to reach.
func (p *overviewPage) BackupAge() time.Duration {
	return time.Duration(p.Health.Archive.BackupLagSeconds * float64(time.Second))
}
