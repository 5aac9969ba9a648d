package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
)

// ScheduleCmd is `balsa schedule`.
type ScheduleCmd struct {
	VHostFlag

	Create   ScheduleCreateCmd   `cmd:"" help:"Send a message to a queue at the times of a cron line."`
	List     scheduleListCmd     `cmd:"" help:"List schedules with their next ticks."`
	Describe scheduleDescribeCmd `cmd:"" help:"Show a schedule with its message and its ticks."`
	Alter    scheduleAlterCmd    `cmd:"" help:"Change options of a schedule, and keep the others."`
	Pause    schedulePauseCmd    `cmd:"" help:"Skip the ticks of a schedule until it is resumed."`
	Resume   scheduleResumeCmd   `cmd:"" help:"End a pause; its ticks are not sent."`
	Now      scheduleRunCmd      `cmd:"" name:"run" help:"Send the message of a schedule now, besides its ticks."`
	Adopt    scheduleAdoptCmd    `cmd:"" help:"Become the user with whose rights a schedule sends."`
	Delete   scheduleDeleteCmd   `cmd:"" help:"Delete a schedule; the messages that it has sent stay."`
}

// scheduleView is a schedule in JSON output.
type scheduleView struct {
	queue.Schedule

	Next time.Time `json:"next,omitzero"`
}

// nextTick writes the next tick of a schedule in the schedule's zone, with its weekday.
func nextTick(s *queue.Schedule) string {
	switch next := s.Next(time.Now()); {
	case s.Paused:
		return "paused"
	case next.IsZero(): // this program does not know the zone
		return "unknown"
	default:
		return describeTick(next)
	}
}

func describeTick(at time.Time) string {
	return strings.Replace(human.Describe(at, time.Now().In(at.Location())), "(", "("+at.Weekday().String()+", ", 1)
}

type scheduleListCmd struct {
	connect.Connection
	cli.Format
	Queue string `queue:"" placeholder:"NAME" help:"List only the schedules of this queue."`
}

// Run lists the schedules, sorted by queue and name.
func (c *scheduleListCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	schedules, err := q.Schedules(ctx, c.Queue)
	if err != nil {
		return q.explain(ctx, err)
	}
	if c.JSON() {
		views := make([]scheduleView, len(schedules))
		for i, s := range schedules {
			views[i] = scheduleView{s, s.Next(time.Now())}
		}
		return cli.PrintJSON(std.Out, views)
	}
	if len(schedules) == 0 {
		fmt.Fprintln(std.Err, "no schedules; create one with `balsa schedule create NAME --cron '0 3 * * *' --queue QUEUE MESSAGE`")
		return nil
	}
	g := cli.NewGrid("name", "queue", "cron", "time zone", "next tick", "message")
	for _, s := range schedules {
		const shown = 40 // characters
		if runes := []rune(s.Value); len(runes) > shown {
			s.Value = string(runes[:shown-3]) + "..."
		}
		line := s.Cron
		if s.SkipOverlap {
			line += " (skips overlap)"
		}
		g.Add(s.Name, s.Queue, line, cmp.Or(s.Timezone, "UTC"), nextTick(&s), s.Value)
	}
	return g.Write(std.Out)
}

// namedSchedule has the arguments of the commands that act on one schedule.
type namedSchedule struct {
	connect.Connection
	Name  string `arg:"" help:"Name of the schedule."`
	Queue string `queue:"" placeholder:"NAME" help:"Its queue, if several have a schedule of that name."`

	missingQueueOK bool // a missing queue counts as one without schedules
}

// with connects, finds the schedule, and calls do.
func (c *namedSchedule) with(ctx context.Context, do func(context.Context, *queueClient, queue.Schedule) error) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	s, err := c.find(ctx, q)
	if err != nil {
		return q.explain(ctx, err)
	}
	return do(ctx, q, s)
}

// scheduleAction changes a schedule, and returns a line that reports the change.
type scheduleAction func(context.Context, *queueClient, queue.Schedule) (string, error)

// act applies an action to the schedule, and prints its line.
func (c *namedSchedule) act(ctx context.Context, std *cli.Streams, action scheduleAction) error {
	return c.with(ctx, func(ctx context.Context, q *queueClient, s queue.Schedule) error {
		line, err := action(ctx, q, s)
		if err != nil {
			return q.explain(ctx, err)
		}
		fmt.Fprintln(std.Out, line)
		return nil
	})
}

func (c *namedSchedule) find(ctx context.Context, q *queueClient) (found queue.Schedule, err error) {
	all, err := q.Schedules(ctx, c.Queue)
	if _, noQueue := errors.AsType[*queue.NotFoundError](err); err != nil && (!noQueue || !c.missingQueueOK) {
		return found, err
	}
	var names, queues []string
	for _, s := range all {
		if names = append(names, s.Name); s.Name == c.Name {
			found, queues = s, append(queues, s.Queue)
		}
	}
	switch len(queues) {
	case 0:
		hint := "`balsa schedule list` shows all schedules"
		if near := cli.Suggest(c.Name, slices.Compact(names)); near != "" {
			hint = "did you mean " + near + "? " + hint
		}
		return found, cli.Failf(hint, "schedule %s %w", c.Name, queue.ErrNoSchedule)
	case 1:
		return found, nil
	}
	return found, cli.Usagef("choose one with --queue", "several queues have a schedule %s: %s",
		c.Name, strings.Join(queues, ", "))
}

type schedulePauseCmd struct{ namedSchedule }

// Run pauses the schedule.
func (c *schedulePauseCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.act(ctx, std, func(ctx context.Context, q *queueClient, s queue.Schedule) (string, error) {
		return fmt.Sprintf("paused schedule %s of queue %s", s.Name, s.Queue), q.PauseSchedule(ctx, s.Queue, s.Name)
	})
}

type scheduleResumeCmd struct{ namedSchedule }

// Run resumes the schedule.
func (c *scheduleResumeCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.act(ctx, std, func(ctx context.Context, q *queueClient, s queue.Schedule) (string, error) {
		s.Paused = false
		err := q.ResumeSchedule(ctx, s.Queue, s.Name)
		return fmt.Sprintf("resumed schedule %s of queue %s, next tick: %s", s.Name, s.Queue, nextTick(&s)), err
	})
}

type scheduleRunCmd struct {
	namedSchedule
	connect.Registry
}

// Run sends the schedule's message.
func (c *scheduleRunCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.act(ctx, std, func(limited context.Context, q *queueClient, s queue.Schedule) (string, error) {
		session, err := c.Schemas(ctx, &c.Connection, q.kafka)
		if err != nil {
			return "", err
		}
		_, err = q.RunSchedule(limited, s.Queue, s.Name)
		if err == nil {
			recordcmd.WarnOfSchemas(ctx, std, session, s.Queue, plainSchedule)
		}
		if err == nil && s.SkipOverlap {
			cli.Warnf(std, "--skip-overlap holds only among ticks, so this message may overlap with one")
		}
		return fmt.Sprintf("sent the message of schedule %s to queue %s", s.Name, s.Queue), err
	})
}

type scheduleAdoptCmd struct{ namedSchedule }

// Help is shown below the flags.
func (c *scheduleAdoptCmd) Help() string {
	return `With ACLs, a schedule sends with the rights of its owner: the user who created or last replaced it. This command makes you
the owner. Look at the schedule first: the broker then sends its message with your rights.`
}

// Run sets the schedule as it is, which makes the user its owner.
func (c *scheduleAdoptCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.act(ctx, std, func(ctx context.Context, q *queueClient, s queue.Schedule) (string, error) {
		things, err := q.thingsOf(ctx, s.Queue)
		other := func(t owned.Thing) bool { return t.Kind != owned.Schedule || t.Name != s.Name }
		if err := cmp.Or(err, operator.MayAdopt(slices.DeleteFunc(things, other)...)); err != nil {
			return "", err
		}
		return fmt.Sprintf("adopted schedule %s of queue %s", s.Name, s.Queue), q.SetSchedule(ctx, s)
	})
}

type scheduleDeleteCmd struct {
	namedSchedule
	IfExists bool `help:"Succeed if the schedule is not there."`
}

// Run deletes the schedule.
func (c *scheduleDeleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	c.missingQueueOK = c.IfExists
	err := c.act(ctx, std, func(ctx context.Context, q *queueClient, s queue.Schedule) (string, error) {
		return fmt.Sprintf("deleted schedule %s of queue %s", s.Name, s.Queue), q.DeleteSchedule(ctx, s.Queue, s.Name)
	})
	if c.IfExists && errors.Is(err, queue.ErrNoSchedule) {
		fmt.Fprintf(std.Out, "schedule %s does not exist\n", c.Name)
		return nil
	}
	return err
}
