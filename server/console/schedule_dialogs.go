package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
)

func (v *visit) createSchedule() error {
	queueName := v.r.URL.Query().Get("queue")
	d := &dialog{Section: "queues", Title: "New schedule", Button: "Create the schedule", Back: schedulesURL(queueName)}
	d.Fields = append([]field{
		{Name: "name", Label: "Name", Required: true, Half: true},
		{Name: "queue", Label: "Queue", Value: queueName, Required: true, Half: true},
		{Name: "key", Label: "Key", Example: "none", Half: true},
		{Name: "priority", Label: "Priority", Kind: "select", Options: []string{"normal", "high", "low"}, Half: true},
	}, scheduleFields(&queue.Schedule{})...)
	return v.ask(d, func(form url.Values) (string, error) {
		s, err := readSchedule(form)
		if err == nil {
			err = v.confirmPlainSchedule(d, form, s.Queue)
		}
		if err == nil {
			err = v.cluster.Queues.CreateSchedule(v.r.Context(), s)
		}
		return schedulesURL(s.Queue), scheduleError(&s, err)
	})
}

// scheduleFields ask for the parts of a schedule that can change.
func scheduleFields(s *queue.Schedule) []field {
	const cron = "Minute, hour, day, month, weekday"
	skip := field{Name: "skip-overlap", Label: "Skip a tick while the last message is not done", Kind: "checkbox"}
	if s.SkipOverlap {
		skip.Value = "on"
	}
	return []field{
		{Name: "cron", Label: cron, Value: s.Cron, Example: "0 3 * * *", Required: true, Half: true},
		{Name: "timezone", Label: "Time zone", Value: s.Timezone, Example: "UTC, or Europe/Berlin", Half: true},
		{Name: "value", Label: "Message", Kind: "textarea", Value: s.Value},
		{Name: "headers", Label: "Headers", Kind: "textarea", Value: headerLines(s), Example: "NAME: VALUE"},
		skip,
	}
}

func headerLines(s *queue.Schedule) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		lines = append(lines, name+": "+s.Headers[name])
	}
	return strings.Join(lines, "\n")
}

func (v *visit) editSchedule() error {
	old, err := v.chosenSchedule()
	if err != nil {
		return err
	}
	back := scheduleURL(&old, "describe")
	d := &dialog{
		Section: "queues", Subject: link{old.Name, back}, Title: "Edit", Button: "Save", Back: back,
		Text:   "The key cannot change. With ACLs, the schedule sends with your rights from now on.",
		Fields: scheduleFields(&old), State: fingerprint(fmt.Sprint(old)),
	}
	return v.ask(d, func(form url.Values) (string, error) {
		// A browser changes line ends, so a text that was not edited keeps its stored form.
		plain := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\x00", "\uFFFD").Replace
		sameHeaders := plain(form.Get("headers")) == plain(headerLines(&old))
		if sameHeaders {
			form.Del("headers")
		}
		maps.Copy(form, url.Values{"name": {old.Name}, "queue": {old.Queue}, "key": {old.Key}})
		s, err := readSchedule(form)
		if err == nil {
			err = v.confirmPlainSchedule(d, form, s.Queue)
		}
		if err != nil {
			return "", err
		}
		if s.Paused = old.Paused; sameHeaders {
			s.Headers = old.Headers
		}
		if plain(s.Value) == plain(old.Value) {
			s.Value = old.Value
		}
		return back, v.cluster.Queues.SetSchedule(v.r.Context(), s)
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
	s, err := v.chosenSchedule()
	if err != nil {
		return err
	}
	d.Section, d.Back = "queues", schedulesURL(s.Queue)
	d.Subject, d.Question = link{s.Queue, queueURL(s.Queue, "", "", nil)}, d.Title+" the schedule "+s.Name+"?"
	d.Text = "It sends “" + s.Value + "” at " + s.Cron + " in " + cmp.Or(s.Timezone, "UTC") + ". " + d.Text
	if d.Title == runTitle && v.r.Method != http.MethodPost {
		d.Warning = v.plainScheduleWarning(s.Queue)
	}
	return v.ask(d, func(url.Values) (string, error) {
		next := d.Back
		if d.Title == runTitle {
			next += "&sent=" + url.QueryEscape(s.Name)
		}
		return next, scheduleError(&s, change(v.r.Context(), s.Queue, s.Name))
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
