//go:build queue

package queue

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/keylimit"
	"balsa/internal/priority"
	"balsa/internal/rules/schedule"
	queues "balsa/protocol/queue"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
)

var rulesFlag = flag.Bool("rules", true,
	"TestChaos and TestSQS have fair queues, limits by key, priorities and schedules")

// withRules says whether the rules are on. Only balsa has them.
func withRules() bool { return *rulesFlag && *seeds == "" }

// One message in ten has a key with limits. Such a key stands still while a worker hangs with its
// messages, so the other keys have exceptions without limits.
const (
	limitedKeys, freeKeys = 8, 30
	limitedEvery          = 10
)

func limitedKey(n int64) string { return "limited-" + strconv.FormatInt(n%limitedKeys, 10) }

func freeKey(n int64) string { return "free-" + strconv.FormatInt(n%freeKeys, 10) }

func keyOf(m Message) string {
	if m.Seq%limitedEvery == 0 {
		return limitedKey(m.Seq/limitedEvery + int64(m.Producer))
	}
	return freeKey(m.Seq + int64(m.Producer))
}

// priorityOf returns the priority of a message. Each key has messages of all levels.
func priorityOf(m Message) string { return (priority.Low + priority.Level(m.Seq/7%3)).String() }

// keyLimits are the limits of each limited key.
type keyLimits struct {
	inFlight int
	rate     int // deliveries in any ratePeriod
}

const ratePeriod = 2 * time.Second

// newLimits returns limits that a key reaches when it has a backlog, as after the kill of a node.
func newLimits() *keyLimits {
	usual := *rate * int(ratePeriod.Seconds()) / limitedEvery / limitedKeys
	return &keyLimits{inFlight: 3, rate: max(1, 3*usual)}
}

// events returns the events that set the limits at the start of a history.
func (l *keyLimits) events(group string) (events []*history.Event) {
	for n := range int64(limitedKeys) {
		for label, count := range map[string]int{history.InFlight: l.inFlight, history.Rate: l.rate} {
			events = append(events, &history.Event{
				Op: history.Limit, Outcome: history.OK, Group: group, Key: limitedKey(n), Label: label, Count: count,
			})
		}
	}
	return events
}

// configs returns the group configs for the limits. They are attributes of SQS as well.
func (l *keyLimits) configs() map[string]string {
	configs := map[string]string{
		keylimit.ConfigFair:     "true",
		keylimit.ConfigInFlight: strconv.Itoa(l.inFlight),
		keylimit.ConfigRate:     keylimit.Rate{Count: l.rate, Per: ratePeriod}.String(),
	}
	for n := range int64(freeKeys) {
		configs[keylimit.ConfigInFlight+keylimit.For+freeKey(n)] = keylimit.None
		configs[keylimit.ConfigRate+keylimit.For+freeKey(n)] = keylimit.None
	}
	return configs
}

// The schedules have a queue without workers, so that their messages stay.
const (
	tickQueue = "ticks"
	schedules = 12
)

// startSchedules creates schedules that tick each minute, in all partitions. It returns their first tick.
func (s *suite) startSchedules() time.Time {
	s.Helper()
	q := queues.New(s.Client)
	_, err := q.Create(s.Within(timeout), queues.Spec{
		Name: tickQueue, Partitions: int32(*partitions), Replicas: int16(*replicas), NoDeadLetters: true,
	})
	s.Must(err)
	for i := range schedules {
		name := "s" + strconv.Itoa(i)
		s.Must(q.SetSchedule(s.Within(timeout), queues.Schedule{
			Name: name, Queue: tickQueue, Cron: "* * * * *", Key: name, Value: name,
		}))
	}
	return time.Now().Truncate(time.Minute).Add(time.Minute)
}

// verifyTicks checks that each schedule has sent each tick once. A short run waits for the first one.
func (s *suite) verifyTicks(first time.Time) {
	s.Helper()
	time.Sleep(time.Until(first))
	last := time.Now().Truncate(time.Minute)
	s.Eventually("have each tick once", timeout, func(ctx context.Context) error {
		var due, sent []*history.Event
		expect := func(name string, tick time.Time) string {
			id := name + "@" + tick.UTC().Format(time.RFC3339)
			due = append(due, &history.Event{Op: history.Final, ID: id})
			return id
		}
		for i := range schedules {
			for tick := first; !tick.After(last); tick = tick.Add(time.Minute) {
				expect("s"+strconv.Itoa(i), tick)
			}
		}
		err := s.Read(ctx, tickQueue, func(r *kgo.Record) {
			for _, h := range r.Headers {
				if name, text, _ := strings.Cut(string(h.Value), "@"); h.Key == schedule.IDHeader {
					tick, _ := time.Parse(time.RFC3339, text) // a wrong one is missing
					id := expect(name, tick)                  // a later tick must not come twice either
					sent = append(sent, &history.Event{Op: history.Final, ID: fmt.Sprint("offset ", r.Offset), Key: id})
				}
			}
		})
		var found check.Report
		check.Copied(due, sent, &found)
		return errors.Join(err, found.Err(nil))
	})
	s.Logf("%d schedules have sent %d ticks each", schedules, last.Sub(first)/time.Minute+1)
}
