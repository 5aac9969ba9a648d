package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"balsa/internal/priority"
	"balsa/internal/schedule"
	"balsa/protocol/queue"
)

// schedulesPage is the list of schedules.
type schedulesPage struct {
	Find      string
	Queue     string // empty: those of all queues
	Sent      string // the schedule that was just run
	Schedules []scheduleRow
	Pages     *pages
}

type scheduleRow struct {
	queue.Schedule

	NextTick time.Time // in the person's zone; zero: it is paused
	Query    url.Values
}

// Ambiguity returns the warning about the cron line, or "".
func (r scheduleRow) Ambiguity() string { return schedule.Ambiguity(r.Cron) }

// URL returns the URL of an action on the schedule.
func (r scheduleRow) URL(action string) string {
	return "/schedules/" + action + "?" + r.Query.Encode()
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
	for _, s := range all {
		page.Schedules = append(page.Schedules, scheduleRow{s, s.Next(now).In(now.Location()), url.Values{"queue": {s.Queue}, "name": {s.Name}}})
	}
	v.show(http.StatusOK, "schedules", "queues", "Schedules", page)
	return nil
}

func (v *visit) createSchedule() error {
	queueName := v.r.URL.Query().Get("queue")
	d := &dialog{Section: "queues", Title: "New schedule", Button: "Create the schedule", Back: schedulesURL(queueName), Fields: []field{
		{Name: "name", Label: "Name", Required: true, Half: true},
		{Name: "queue", Label: "Queue", Value: queueName, Required: true, Half: true},
		{Name: "cron", Label: "Minute, hour, day, month, weekday", Example: "0 3 * * *", Required: true, Half: true},
		{Name: "timezone", Label: "Time zone", Example: "UTC, or Europe/Berlin", Half: true},
		{Name: "key", Label: "Key", Example: "none", Half: true},
		{Name: "priority", Label: "Priority", Kind: "select", Options: []string{"normal", "high", "low"}, Half: true},
		{Name: "value", Label: "Message", Kind: "textarea"},
		{Name: "headers", Label: "Headers", Kind: "textarea", Example: "NAME: VALUE, one in each line"},
		{Name: "skip-overlap", Label: "Skip a tick while the message of the last one is not done", Kind: "checkbox"},
	}}
	return v.ask(d, func(form url.Values) (string, error) {
		s, err := readSchedule(form)
		if err == nil {
			err = v.cluster.Queues.CreateSchedule(v.r.Context(), s)
		}
		return schedulesURL(s.Queue), scheduleError(&s, err)
	})
}

func readSchedule(form url.Values) (queue.Schedule, error) {
	s := queue.Schedule{
		Name: typed(form, "name"), Queue: typed(form, "queue"), Cron: typed(form, "cron"), Timezone: typed(form, "timezone"), Key: form.Get("key"),
		Value: strings.ReplaceAll(form.Get("value"), "\r\n", "\n"), Headers: map[string]string{}, // browsers send line ends as CR LF
		SkipOverlap: form.Get("skip-overlap") != "",
	}
	lines := form.Get("headers")
	if level := typed(form, "priority"); level != "" && level != priority.Normal.String() {
		lines += "\n" + priority.Header + ":" + level
	}
	for line := range strings.Lines(lines) {
		name, value, ok := strings.Cut(line, ":")
		name = strings.TrimSpace(name)
		switch _, twice := s.Headers[name]; {
		case twice:
			return s, badInput("Header “"+name+"” is there twice", "Leave out one of them.")
		case ok:
			s.Headers[name] = strings.TrimSpace(value)
		case name != "":
			return s, badInput("“"+name+"” is no header", "Write NAME: VALUE, one in each line.")
		}
	}
	if err := s.Validate(); err != nil {
		return s, badInput("This schedule has a mistake", err.Error())
	}
	return s, nil
}

// scheduleError returns the message for the errors that only schedules have, or else err.
func scheduleError(s *queue.Schedule, err error) error {
	switch {
	case errors.Is(err, queue.ErrScheduleExists):
		return &plainError{http.StatusConflict, "Queue " + s.Queue + " has a schedule " + s.Name + " already", "Choose another name."}
	case errors.Is(err, queue.ErrNoSchedule):
		return &plainError{http.StatusNotFound, "Queue " + s.Queue + " has no schedule " + s.Name, ""}
	}
	return err
}

// askAboutSchedule shows a dialog about the schedule in the query. d has the title, the button and a
// text about the change.
func (v *visit) askAboutSchedule(d *dialog, change func(ctx context.Context, queue, name string) error) error {
	ctx, query := v.r.Context(), v.r.URL.Query()
	named := queue.Schedule{Queue: query.Get("queue"), Name: query.Get("name")}
	s, err := v.cluster.Queues.Schedule(ctx, named.Queue, named.Name)
	if err != nil {
		return scheduleError(&named, err)
	}
	d.Section, d.Back = "queues", schedulesURL(s.Queue)
	d.Subject, d.Question = link{s.Queue, queueURL(s.Queue, "", "", nil)}, d.Title+" the schedule "+s.Name+"?"
	d.Text = "It sends “" + s.Value + "” at " + s.Cron + " in " + cmp.Or(s.Timezone, "UTC") + ". " + d.Text
	return v.ask(d, func(url.Values) (string, error) {
		next := d.Back
		if d.Title == runTitle {
			next += "&sent=" + url.QueryEscape(s.Name)
		}
		return next, scheduleError(&s, change(ctx, s.Queue, s.Name))
	})
}

const runTitle = "Run"

func (v *visit) pauseSchedule() error {
	return v.askAboutSchedule(&dialog{Title: "Pause", Button: "Pause the schedule", Text: "The ticks of a pause are never sent."}, v.cluster.Queues.PauseSchedule)
}

func (v *visit) resumeSchedule() error {
	return v.askAboutSchedule(&dialog{Title: "Resume", Button: "Resume the schedule", Text: "It goes on with its next tick."}, v.cluster.Queues.ResumeSchedule)
}

func (v *visit) runSchedule() error {
	d := &dialog{Title: runTitle, Button: "Send the message now", Text: "This sends one more message, and its ticks stay as they are. It may overlap with one."}
	return v.askAboutSchedule(d, func(ctx context.Context, queueName, name string) error {
		_, err := v.cluster.Queues.RunSchedule(ctx, queueName, name)
		return err
	})
}

func (v *visit) deleteSchedule() error {
	d := &dialog{Title: "Delete", Button: "Delete the schedule", Danger: true, Text: "The messages that it has sent stay."}
	return v.askAboutSchedule(d, v.cluster.Queues.DeleteSchedule)
}
