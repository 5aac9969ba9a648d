package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/schedule"
)

// schedulesPage is the list of schedules.
type schedulesPage struct {
	Find      string
	Queue     string     // empty: those of all queues
	Head      *queueHead // of that queue; may be nil
	Sent      string     // the schedule that was just run
	Schedules []scheduleRow
	Pages     *pages
}

// scheduleRow is a schedule in the list, or on its own page.
type scheduleRow struct {
	*operator.ScheduleDescription

	zone *time.Location // of the person
}

func (v *visit) scheduleRow(ctx context.Context, s queue.Schedule, now time.Time) scheduleRow {
	return scheduleRow{new(operator.DescribeSchedule(ctx, v.cluster.Queues, s, now)), now.Location()}
}

// Tick writes a tick. LastText and NextText write those of the schedule, or say why there is none.
func (r scheduleRow) Tick(at time.Time) string { return at.In(r.zone).Format("Mon 2006-01-02 15:04") }

func (r scheduleRow) LastText() string { return r.Last(r.Tick) }

func (r scheduleRow) NextText() string {
	switch {
	case r.Paused:
		return "paused"
	case len(r.Upcoming) == 0:
		return "unknown"
	}
	return r.Tick(r.Upcoming[0])
}

// Message returns the beginning of the message.
func (r scheduleRow) Message() string { return line([]byte(r.Value)) }

// Ambiguity returns the warning about the cron line, or "".
func (r scheduleRow) Ambiguity() string { return schedule.Ambiguity(r.Cron) }

// URL returns the URL of an action on the schedule.
func (r scheduleRow) URL(action string) string { return scheduleURL(&r.Schedule, action) }

func scheduleURL(s *queue.Schedule, action string) string {
	return "/schedules/" + action + "?" + url.Values{"queue": {s.Queue}, "name": {s.Name}}.Encode()
}

func schedulesURL(queueName string) string {
	if queueName == "" {
		return "/schedules"
	}
	return "/schedules?queue=" + url.QueryEscape(queueName)
}

// schedules lists the schedules with their next ticks.
func (v *visit) schedules() error {
	query, now := v.r.URL.Query(), v.now()
	page := &schedulesPage{Find: typed(query, "find"), Queue: query.Get("queue")}
	all, err := v.cluster.Queues.Schedules(v.r.Context(), page.Queue)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(s queue.Schedule) bool { return !hasText(s.Name, page.Find) && !hasText(s.Queue, page.Find) })
	if sent := query.Get("sent"); slices.ContainsFunc(all, func(s queue.Schedule) bool { return s.Name == sent }) {
		page.Sent = sent
	}
	all, page.Pages = pageOf(all, v.r.URL)
	ctx, cancel := context.WithTimeout(v.r.Context(), lastTicksTimeout)
	defer cancel()
	page.Schedules = make([]scheduleRow, len(all))
	var rows errgroup.Group
	rows.SetLimit(lastTicksAtOnce)
	for i, s := range all {
		rows.Go(func() error {
			page.Schedules[i] = v.scheduleRow(ctx, s, now)
			return nil
		})
	}
	if page.Queue != "" { // the list is of use also without the queue's tabs
		if head, err := v.queueHead(page.Queue, "schedules"); err == nil {
			page.Head = &head
		}
	}
	_ = rows.Wait() // a row says "unknown" instead of failing
	v.show(http.StatusOK, "schedules", "queues", "Schedules", page)
	return nil
}

// The limits of reading the last ticks for a list.
const (
	lastTicksTimeout = 3 * time.Second
	lastTicksAtOnce  = 16
)

// chosenSchedule returns the schedule in the query.
func (v *visit) chosenSchedule() (queue.Schedule, error) {
	named := queue.Schedule{Queue: v.r.URL.Query().Get("queue"), Name: v.r.URL.Query().Get("name")}
	s, err := v.cluster.Queues.Schedule(v.r.Context(), named.Queue, named.Name)
	return s, scheduleError(&named, err)
}

func (v *visit) describeSchedule() error {
	s, err := v.chosenSchedule()
	if err == nil {
		v.show(http.StatusOK, "schedule", "queues", "Schedule "+s.Name, v.scheduleRow(v.r.Context(), s, v.now()))
	}
	return err
}
