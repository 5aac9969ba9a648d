package server

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/queue"
)

// restart runs a broker with a configuration, calls during, and returns the warnings of its log and
// the error of Run.
func restart(t *testing.T, dir string, i Initial, during func(*queue.Queues) error) (warnings []string, err error) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	s := newInBubble(t, dir, slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelWarn})))
	s.StartWith(i)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case err := <-ended:
		return nil, err
	case <-s.Ready():
	}
	if <-s.stage.hasInitial; during != nil {
		err = during(roles{t, s}.queues("root"))
	}
	stop()
	err = errors.Join(err, <-ended)
	text, _ := os.ReadFile(file.Name())
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "configuration") {
			warnings = append(warnings, line)
		}
	}
	return warnings, err
}

// wantWarnings is restart for a start that succeeds, with one warning for each text.
func wantWarnings(t *testing.T, dir string, i Initial, during func(*queue.Queues) error, want ...string) {
	t.Helper()
	warnings, err := restart(t, dir, i, during)
	all := strings.Join(warnings, "")
	if err != nil || len(warnings) != len(want) {
		t.Errorf("%v, and %d warnings, want %d:\n%s", err, len(warnings), len(want), all)
	}
	for _, text := range want {
		if !strings.Contains(all, text) {
			t.Errorf("no warning has %q:\n%s", text, all)
		}
	}
}

func TestEditedTopicsAndQueuesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, before := t.TempDir(), Initial{
			Topics: []Topic{{Name: "old"}, {Name: "t", Configs: map[string]string{
				"retention.ms":     "1000",
				"compression.type": "zstd",
			}}},
			Queues: []queue.Spec{
				{
					Name: "calls", Rate: "100/1m", Fair: true, Visibility: time.Hour,
					TTL: time.Hour, Unique: true, DeadLetters: "lost",
				},
				{Name: "mail", Groups: []string{"a", "b"}, PerKey: "2"},
				{Name: "more", Groups: []string{"a"}},
				{Name: "bare", NoDeadLetters: true, Deduplicate: queue.DeduplicateContent},
			},
		}
		wantWarnings(t, dir, before, nil)
		wantWarnings(t, dir, before, nil)
		after := Initial{
			Topics: []Topic{{Name: "t", Partitions: 3, Configs: map[string]string{"retention.ms": "500"}}},
			Queues: []queue.Spec{{Name: "calls", Rate: "10/1m"}, {Name: "mail", Groups: []string{"a"}, PerKey: "2"}},
		}
		after.Queues = append(after.Queues, before.Queues[2:]...)
		lasting := []string{
			"alter --partitions 3 t", "--config retention.ms=500 t", "--delete-config compression.type t",
			"create --if-not-exists --rate=10/1m calls", "--fair=false",
			"--visibility='30 seconds'", "--dead-letters=calls.dead",
			"retention.ms=-1 calls", "queue.deduplication=none", "queue.deduplication.until=window",
		}
		wantWarnings(t, dir, after, nil, append(lasting, "balsa topic delete old", "balsa group delete b")...)
		wantWarnings(t, dir, after, nil, lasting...)
	})
}

func TestEditedSchedulesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, ctx := t.TempDir(), t.Context()
		file := func(schedules ...queue.Schedule) Initial {
			return Initial{Queues: []queue.Spec{{Name: "a"}, {Name: "b"}}, Schedules: schedules}
		}
		on := func(queueName, name string) queue.Schedule {
			return queue.Schedule{Name: name, Queue: queueName, Cron: "@daily", Value: name}
		}
		before := file(on("a", "moved"), on("a", "retired"), on("a", "paused"))
		wantWarnings(t, dir, before, func(q *queue.Queues) error { return q.CreateSchedule(ctx, on("a", "by-hand")) })

		after := file(on("b", "moved"), on("a", "paused"))
		after.Schedules[0].Cron, after.Schedules[1].Paused = "@hourly", true
		edits := []string{
			"delete --queue a moved && balsa schedule create --queue b --cron @hourly --message moved moved",
			`delete --queue a moved"`, "delete --queue a retired", "pause --queue a paused",
		}
		wantWarnings(t, dir, after, nil, edits...)
		wantWarnings(t, dir, after, func(q *queue.Queues) error {
			return errors.Join(q.DeleteSchedule(ctx, "a", "moved"), q.CreateSchedule(ctx, after.Schedules[0]),
				q.DeleteSchedule(ctx, "a", "retired"), q.PauseSchedule(ctx, "a", "paused"))
		}, edits...)

		// A node with the old file must not bring the moved schedule back.
		wantWarnings(t, dir, before, func(q *queue.Queues) error {
			if _, err := q.Schedule(ctx, "a", "moved"); !errors.Is(err, queue.ErrNoSchedule) {
				return errors.New("the schedule is on both queues")
			}
			return nil
		}, "does not run twice", "that was deleted", "resume --queue a paused")
		wantWarnings(t, dir, file(), nil, "delete --queue a retired", "delete --queue a paused")
	})
}

func TestScheduleWithoutAQueueStopsTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		i := Initial{
			Topics:    []Topic{{Name: "t"}},
			Schedules: []queue.Schedule{{Name: "s", Queue: "jobs", Cron: "@daily"}},
		}
		if _, err := restart(t, dir, i, nil); !errors.As(err, new(*queue.NotFoundError)) {
			t.Errorf("without the queue: %v", err)
		}
		wantWarnings(t, dir, Initial{}, func(q *queue.Queues) error {
			if err := q.Exists(t.Context(), "t"); !errors.As(err, new(*queue.NotFoundError)) {
				t.Errorf("the start has created the topic: %v", err)
			}
			_, err := q.Create(t.Context(), queue.Spec{Name: "jobs"})
			return err
		})
		wantWarnings(t, dir, i, func(q *queue.Queues) error {
			_, err := q.Delete(t.Context(), "jobs", false)
			return err
		})
		for range 2 {
			wantWarnings(t, dir, i, nil, "cannot create")
		}
		i.Schedules[0].Queue = "t"
		if _, err := restart(t, dir, i, nil); !errors.As(err, new(*queue.NotQueueError)) {
			t.Errorf("with a topic: %v", err)
		}
	})
}

func TestRunGoesToThePartitionOfTheTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := Initial{
			Queues:    []queue.Spec{{Name: "jobs", Partitions: 6}},
			Schedules: []queue.Schedule{{Name: "s", Queue: "jobs", Cron: "* * * * *"}},
		}
		wantWarnings(t, t.TempDir(), i, func(q *queue.Queues) error {
			ticks, err := q.Receive(t.Context(), "jobs", queue.ReceiveOptions{Max: 1, Wait: 2 * time.Minute})
			if err != nil || len(ticks) != 1 {
				return errors.Join(err, errors.New("no tick"))
			}
			if name, tick, _ := queue.TickOf(ticks[0].Record); name != "s" || !tick.Equal(time.Now().Truncate(time.Minute)) {
				t.Errorf("the message is of %q at %v", name, tick)
			}
			for range 5 {
				time.Sleep(time.Second)
				if r, err := q.RunSchedule(t.Context(), "jobs", "s"); err != nil ||
					r.Partition != ticks[0].Partition {
					t.Errorf("%v, %v, want partition %d", r, err, ticks[0].Partition)
				}
			}
			return nil
		})
	})
}
