package queuecmd

import (
	"context"
	"fmt"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

type scheduleDescribeCmd struct {
	namedSchedule
	cli.Format
}

// Run shows the ticks of the schedule, and then its settings.
func (c *scheduleDescribeCmd) Run(ctx context.Context, std *cli.Streams) error {
	return c.with(ctx, func(ctx context.Context, q *queueClient, s queue.Schedule) error {
		d := operator.DescribeSchedule(ctx, q.Queues, s, time.Now())
		if c.JSON() {
			return cli.PrintJSON(std.Out, d)
		}
		fmt.Fprintf(std.Out, "schedule %s of queue %s\n", s.Name, s.Queue)
		fmt.Fprintf(std.Out, "last tick: %s\n", d.Last(describeTick))
		fmt.Fprintf(std.Out, "next tick: %s\n", nextTick(&s))
		for _, tick := range d.Upcoming[min(1, len(d.Upcoming)):] {
			fmt.Fprintf(std.Out, "then:      %s\n", describeTick(tick))
		}
		g := cli.NewGrid("setting", "value")
		for _, setting := range d.Settings() {
			g.Add(setting.Name, setting.Value)
		}
		return g.Write(std.Out)
	})
}
