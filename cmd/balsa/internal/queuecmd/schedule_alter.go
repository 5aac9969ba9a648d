package queuecmd

import (
	"context"
	"fmt"
	"maps"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
)

// scheduleAlterCmd is `balsa schedule alter`. An option that is nil stays as it is.
type scheduleAlterCmd struct {
	namedSchedule
	connect.Registry
	Cron         *string  `placeholder:"LINE" help:"Minute, hour, day, month and weekday, such as '0 3 * * *'."`
	Timezone     *string  `placeholder:"ZONE" help:"Time zone of the cron line, such as Europe/Berlin."`
	Message      *string  `placeholder:"TEXT" help:"Message to send at each tick."`
	Header       []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Header to set, may be repeated."`
	RemoveHeader []string `sep:"none" placeholder:"NAME" help:"Header to remove, may be repeated."`
	Priority     *string  `placeholder:"LEVEL" help:"Priority of the message: high, normal or low."`
	SkipOverlap  *bool    `negatable:"" help:"Skip a tick while the message of the last one is not done."`
}

// Help is shown below the flags.
func (c *scheduleAlterCmd) Help() string {
	return `Only the named options change, and a pause stays. With ACLs, you become the schedule's owner.

Example:
  balsa schedule alter nightly --cron '0 4 * * *'`
}

// Run changes the schedule, and prints its next tick. Like `create --replace`, it stores the whole
// schedule, so it overwrites a change that somebody makes at the same moment.
func (c *scheduleAlterCmd) Run(ctx context.Context, std *cli.Streams) error {
	if c.Cron == nil && c.Timezone == nil && c.Message == nil && c.Priority == nil && c.SkipOverlap == nil &&
		len(c.Header)+len(c.RemoveHeader) == 0 {
		return cli.Usagef("`balsa schedule describe` shows the options", "name an option to change, such as --cron")
	}
	headers, err := scheduleHeaders(c.Header, valueOr(c.Priority, ""))
	if err != nil {
		return err
	}
	return c.act(ctx, std, func(limited context.Context, q *queueClient, found queue.Schedule) (string, error) {
		session, err := c.Schemas(ctx, &c.Connection, q.kafka)
		if err != nil {
			return "", err
		}
		s, err := c.altered(&found, headers)
		if err != nil {
			return "", err
		}
		did := "kept"
		if len(found.Differences(&s)) > 0 {
			if did, err = "changed", q.SetSchedule(limited, s); err != nil {
				return "", explainRefusedSchedule(err)
			}
		}
		if c.Message != nil {
			recordcmd.WarnOfSchemas(ctx, std, session, s.Queue, plainSchedule)
		}
		warnSurprises(limited, std, q, &s)
		return fmt.Sprintf("%s schedule %s of queue %s, next tick: %s", did, s.Name, s.Queue, nextTick(&s)), nil
	})
}

// altered returns a copy of a schedule with the named options, or the first mistake in them.
func (c *scheduleAlterCmd) altered(found *queue.Schedule, headers map[string]string) (queue.Schedule, error) {
	s := *found
	s.Cron, s.Timezone = valueOr(c.Cron, s.Cron), valueOr(c.Timezone, s.Timezone)
	s.Value, s.SkipOverlap = valueOr(c.Message, s.Value), valueOr(c.SkipOverlap, s.SkipOverlap)
	s.Headers = map[string]string{}
	maps.Copy(s.Headers, found.Headers)
	for _, name := range c.RemoveHeader {
		delete(s.Headers, name)
	}
	if c.Priority != nil { // an empty one restores the default
		delete(s.Headers, priority.Header)
	}
	maps.Copy(s.Headers, headers)
	if err := s.Validate(); err != nil {
		return s, usageWithRemedy(err)
	}
	return s, nil
}

func valueOr[T any](named *T, otherwise T) T {
	if named == nil {
		return otherwise
	}
	return *named
}
