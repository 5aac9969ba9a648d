package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/produce"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/priority"
	"balsa/protocol/queue"
)

type scheduleCreateCmd struct {
	connect.Connection
	show.Format
	Name        string   `arg:"" help:"Name of the schedule."`
	Message     string   `arg:"" optional:"" help:"Message to send at each tick."`
	Queue       string   `required:"" placeholder:"NAME" help:"Queue to send to."`
	Cron        string   `required:"" placeholder:"LINE" help:"Minute, hour, day, month and weekday, such as '0 3 * * *'; or @hourly, @daily, @weekly, @monthly."`
	Timezone    string   `placeholder:"ZONE" help:"Time zone of the cron line, such as Europe/Berlin (default: UTC)."`
	Key         string   `short:"k" help:"Key of the message."`
	Header      []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Header of the message, may be repeated."`
	Priority    string   `placeholder:"LEVEL" help:"Priority of the message: high, normal or low."`
	Paused      bool     `help:"Send nothing until the schedule is resumed."`
	Replace     bool     `xor:"exists" help:"Replace the schedule if it exists."`
	IfNotExists bool     `xor:"exists" help:"Succeed, and change nothing, if the schedule exists."`
	// A mapping in the configuration file has only options.
	MessageOption string `name:"message" hidden:"" help:"Message to send at each tick."`
}

// Help is shown below the flags.
func (c *scheduleCreateCmd) Help() string {
	return `Each tick is exactly one message, also if nodes fail. A tick that is up to 10 minutes late is still sent; of those that were
missed for longer, only the latest. A time that summer time skips is sent right after the gap, and a repeated one once.

Examples:
  balsa schedule create nightly --cron '0 3 * * *' --timezone Europe/Berlin --queue reports build
  balsa schedule create poll --cron '*/5 8-18 * * MON-FRI' --queue jobs --priority low '{"task":"poll"}'`
}

// schedule returns the schedule of the arguments, or the first mistake in them.
func (c *scheduleCreateCmd) schedule() (queue.Schedule, error) {
	s := queue.Schedule{
		Name: c.Name, Queue: c.Queue, Cron: c.Cron, Timezone: c.Timezone, Key: c.Key, Value: cmp.Or(c.Message, c.MessageOption),
		Headers: map[string]string{}, Paused: c.Paused,
	}
	if c.Message != "" && c.MessageOption != "" {
		return s, exit.Usagef("leave out --message", "the message is given twice")
	}
	pairs := c.Header
	if c.Priority != "" {
		pairs = append(pairs, priority.Header+"="+c.Priority)
	}
	headers, err := produce.ParseHeaders(pairs)
	if err != nil {
		return s, err
	}
	for _, h := range headers {
		if _, twice := s.Headers[h.Key]; twice {
			return s, exit.Usagef("leave out one of them", "header %s is given twice", h.Key)
		}
		s.Headers[h.Key] = string(h.Value)
	}
	if err := s.Validate(); err != nil {
		problem, remedy, _ := strings.Cut(err.Error(), ": want ")
		if remedy != "" {
			remedy = "want " + remedy
		}
		return s, exit.Usagef(remedy, "%s", problem)
	}
	return s, nil
}

// Run creates the schedule, and prints its next tick.
func (c *scheduleCreateCmd) Run(ctx context.Context, std *stdio.Streams) error {
	s, err := c.schedule()
	if err != nil {
		return err
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	did, err := "created", q.CreateSchedule(ctx, s)
	switch {
	case !errors.Is(err, queue.ErrScheduleExists):
	case c.Replace:
		did, err = "replaced", q.SetSchedule(ctx, s)
	case c.IfNotExists:
		did = "kept"
		s, err = q.Schedule(ctx, s.Queue, s.Name)
	default:
		return exit.Failf("--replace changes it, and --if-not-exists keeps it", "%w", err)
	}
	if errors.Is(err, kerr.InvalidConfig) { // the general hint is about topics
		return exit.Failf("`balsa schedule list -o json` shows the schedules as they are", "%w", err)
	}
	if err != nil {
		return q.explain(ctx, err)
	}
	if c.JSON() {
		return show.JSON(std.Out, scheduleView{s, s.Next(time.Now())})
	}
	fmt.Fprintf(std.Out, "%s schedule %s of queue %s, next tick: %s\n", did, s.Name, s.Queue, nextTick(&s))
	return nil
}
