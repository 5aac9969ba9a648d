package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/safetext"
	"balsa/internal/textfile"
	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/schedule"
)

// ScheduleCreateCmd is `balsa schedule create`.
type ScheduleCreateCmd struct {
	connect.Connection
	cli.Format
	connect.Registry
	Name        string   `arg:"" help:"Name of the schedule."`
	Message     string   `arg:"" optional:"" help:"Message to send at each tick; - reads it from standard input."`
	Queue       string   `queue:"" required:"" placeholder:"NAME" help:"Queue to send to."`
	Cron        string   `required:"" placeholder:"LINE" help:"Minute, hour, day, month and weekday, such as '0 3 * * *'; or @hourly, @daily, @weekly, @monthly."`
	Timezone    string   `placeholder:"ZONE" help:"Time zone of the cron line, such as Europe/Berlin (default: UTC)."`
	Key         string   `short:"k" help:"Key of the message."`
	Header      []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Header of the message, may be repeated."`
	Priority    string   `placeholder:"LEVEL" help:"Priority of the message: high, normal or low."`
	SkipOverlap bool     `help:"Skip a tick while the message of the last one waits or is in flight."`
	Paused      bool     `help:"Send nothing until the schedule is resumed."`
	Replace     bool     `xor:"exists" help:"Replace the schedule if it exists."`
	IfNotExists bool     `xor:"exists" help:"Succeed, and change nothing, if the schedule exists."`
	// A mapping in the configuration file has only options. The message is called value in JSON.
	MessageOption string `name:"message" aliases:"value" hidden:"" help:"Message to send at each tick."`
}

// plainSchedule is for recordcmd.WarnOfSchemas. A schedule holds text, so it cannot hold encoded bytes.
const plainSchedule = "a schedule sends its message as plain text"

// Help is shown below the flags.
func (c *ScheduleCreateCmd) Help() string {
	return `Each tick sends exactly one message, even if nodes fail. A tick that is up to 10 minutes late is still sent.
If several ticks are later than that, only the latest of them is sent.

When daylight saving time skips the time of a tick, the tick is sent right after the gap. When it repeats that time, the
tick is sent once.

Weekdays are SUN to SAT, or 0 to 7 with 1 for Monday. Quartz and AWS count Sunday as 1.

Examples:
  balsa schedule create nightly --cron '0 3 * * *' --timezone Europe/Berlin --queue reports build
  balsa schedule create poll --cron '*/5 8-18 * * MON-FRI' --queue jobs --priority low '{"task":"poll"}'`
}

// Schedule returns the schedule of the arguments, or the first mistake in them.
func (c *ScheduleCreateCmd) Schedule() (queue.Schedule, error) {
	s := queue.Schedule{
		Name: c.Name, Queue: c.Queue, Cron: c.Cron, Timezone: c.Timezone, Key: c.Key, Value: cmp.Or(c.Message, c.MessageOption),
		Paused: c.Paused, SkipOverlap: c.SkipOverlap,
	}
	if c.Message != "" && c.MessageOption != "" {
		return s, cli.Usagef("leave out --message", "the message is given twice")
	}
	var err error
	if s.Headers, err = scheduleHeaders(c.Header, c.Priority); err != nil {
		return s, err
	}
	if err := s.Validate(); err != nil {
		return s, usageWithRemedy(err)
	}
	return s, nil
}

// scheduleHeaders returns the headers of --header and --priority.
func scheduleHeaders(pairs []string, level string) (map[string]string, error) {
	if level != "" {
		if _, err := priority.Parse(level); err != nil {
			return nil, usageWithRemedy(err)
		}
		pairs = append(pairs, priority.Header+"="+level)
	}
	parsed, err := recordcmd.ParseHeaders(pairs)
	if err != nil {
		return nil, err
	}
	headers := map[string]string{}
	for _, h := range parsed {
		if _, twice := headers[h.Key]; twice {
			return nil, cli.Usagef("leave out one of them", "header %s is given twice", h.Key)
		}
		headers[h.Key] = string(h.Value)
	}
	return headers, nil
}

// explainRefusedSchedule replaces the general hint for an invalid config, which is about topics.
func explainRefusedSchedule(err error) error {
	if errors.Is(err, kerr.InvalidConfig) {
		return cli.Failf("`balsa schedule list -o json` shows the schedules as they are", "%w", err)
	}
	return err
}

// usageWithRemedy returns a usage error whose hint is the part of err that begins with "want".
func usageWithRemedy(err error) error {
	problem, remedy, _ := strings.Cut(err.Error(), ": want ")
	if remedy != "" {
		remedy = "want " + remedy
	}
	return cli.Usagef(remedy, "%s", problem)
}

// Run creates the schedule, and prints its next tick.
func (c *ScheduleCreateCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.readMessage(ctx, std); err != nil {
		return err
	}
	s, err := c.Schedule()
	if err != nil {
		return err
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	session, err := c.Schemas(ctx, &c.Connection, q.kafka)
	if err != nil {
		return err
	}
	recordcmd.WarnOfSchemas(ctx, std, session, s.Queue, plainSchedule)
	var replaced queue.Schedule
	did, err := "created", q.CreateSchedule(ctx, s)
	switch {
	case !errors.Is(err, queue.ErrScheduleExists):
	case c.Replace:
		if replaced, err = q.Schedule(ctx, s.Queue, s.Name); err == nil || errors.Is(err, queue.ErrNoSchedule) {
			did, err = "replaced", q.SetSchedule(ctx, s)
		}
	case c.IfNotExists:
		asked := s
		did = "kept"
		if s, err = q.Schedule(ctx, s.Queue, s.Name); err == nil {
			warnKept(std, &s, &asked)
		}
	default:
		return cli.Failf("--replace changes it, and --if-not-exists keeps it", "%w", err)
	}
	if err != nil {
		return q.explain(ctx, explainRefusedSchedule(err))
	}
	c.warnDropped(std, &replaced, &s)
	warnSurprises(ctx, std, q, &s)
	if c.JSON() {
		return cli.PrintJSON(std.Out, scheduleView{s, s.Next(time.Now())})
	}
	fmt.Fprintf(std.Out, "%s schedule %s of queue %s, next tick: %s\n", did, s.Name, s.Queue, nextTick(&s))
	return nil
}

// readMessage replaces a dash by all of standard input, without its last line end.
func (c *ScheduleCreateCmd) readMessage(ctx context.Context, std *cli.Streams) error {
	if c.Message != "-" {
		return nil
	}
	if cli.IsTerminal(std.In) {
		fmt.Fprintln(std.Err, "type the message; Ctrl-D ends")
	}
	text, err := cli.Interruptible(ctx, func() ([]byte, error) {
		return io.ReadAll(io.LimitReader(textfile.NewReader(std.In), schedule.MaxBytes+1))
	})
	if err != nil {
		return fmt.Errorf("read standard input: %w", err)
	}
	if len(text) > schedule.MaxBytes {
		return cli.Usagef("let the message point to the data", "the message has more than %d bytes", schedule.MaxBytes)
	}
	if c.Message = strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r"); c.Message == "" {
		c.Message = "-"
		cli.Warnf(std, "standard input is empty, so the message is a dash")
	}
	return nil
}

// warnKept names the options that --if-not-exists has passed over. A pause is none of them, because
// somebody may have paused or resumed the schedule since.
func warnKept(std *cli.Streams, found, asked *queue.Schedule) {
	differences := slices.DeleteFunc(found.Differences(asked), func(name string) bool { return name == "paused" && !asked.Paused })
	if len(differences) > 0 {
		cli.Warnf(std, "schedule %s exists, and differs in: %s; --replace changes it",
			found.Name, strings.Join(differences, ", "))
	}
}

// warnDropped names the options of a replaced schedule that the command has left out.
func (c *ScheduleCreateCmd) warnDropped(std *cli.Streams, before, after *queue.Schedule) {
	var dropped []string
	if c.Timezone == "" && before.Timezone != "" && !strings.EqualFold(before.Timezone, "UTC") {
		dropped = append(dropped, safetext.Flag("--timezone", before.Timezone)+" (it is in UTC now)")
	}
	if before.Value != "" && after.Value == "" {
		dropped = append(dropped, "its message")
	}
	for _, name := range slices.Sorted(maps.Keys(before.Headers)) {
		if _, kept := after.Headers[name]; !kept {
			dropped = append(dropped, "header "+safetext.Word(name))
		}
	}
	if before.SkipOverlap && !after.SkipOverlap {
		dropped = append(dropped, "--skip-overlap")
	}
	if before.Paused && !after.Paused {
		dropped = append(dropped, "--paused")
	}
	if len(dropped) > 0 {
		cli.Warnf(std, "--replace sets the whole schedule, so it no longer has %s; "+
			"`balsa schedule alter` changes single options", strings.Join(dropped, ", "))
	}
}

// warnSurprises says where a schedule may not do what its owner expects.
func warnSurprises(ctx context.Context, std *cli.Streams, q *queueClient, s *queue.Schedule) {
	if warning := schedule.Ambiguity(s.Cron); warning != "" {
		cli.Warnf(std, "%s", warning)
	}
	settings, _ := q.Settings(ctx, s.Queue) // the user may lack the right
	if settings.Topic[queue.ConfigUntil] == "done" && !s.SkipOverlap {
		cli.Warnf(std, "queue %s has --unique, but each tick has an id of its own and is stored: "+
			"--skip-overlap skips a tick while the last one is not done", s.Queue)
	}
}
