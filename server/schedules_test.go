package server

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/protocol/tagged"
	"balsa/server/config"
	"balsa/server/platform"
)

// unvisited is a listener for a synctest bubble, to which nobody connects.
type unvisited struct {
	closed chan struct{}
	once   sync.Once
}

func (l *unvisited) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *unvisited) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (*unvisited) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092} }

// newInBubble returns a broker with ACLs, for a synctest bubble.
func newInBubble(
	t *testing.T, dir string, logger *slog.Logger, changes ...func(*config.Config, *platform.Platform),
) *Server {
	t.Helper()
	c, p := config.Default(), platform.OS()
	c.Listen, c.DataDir, c.Authorize, c.SuperUsers = "127.0.0.1:9092", dir, true, []string{"User:root"}
	p.Listen = func(string) (net.Listener, error) { return &unvisited{closed: make(chan struct{})}, nil }
	p.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	for _, change := range changes {
		change(&c, &p)
	}
	s, err := NewOn(p, c, logger)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// startInBubble starts a broker whose configuration has the queue jobs and a schedule.
func startInBubble(t *testing.T, dir string) (r roles, stop func()) {
	t.Helper()
	s := newInBubble(t, dir, slog.New(slog.DiscardHandler))
	s.StartWith(Initial{Queues: []queue.Spec{{Name: "jobs"}}, Schedules: []queue.Schedule{{Name: "file", Queue: "jobs", Cron: "*/2 * * * *"}}})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	<-s.Ready()
	return roles{t, s}, stop
}

// A bubble's clock begins at midnight of 1 January 2000.
func TestSchedulesOfABroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, ctx, begin := t.TempDir(), t.Context(), time.Now()
		r, stop := startInBubble(t, dir)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		want := func(minute int, ticks string) {
			t.Helper()
			time.Sleep(time.Until(begin.Add(time.Duration(minute)*time.Minute + 10*time.Second)))
			messages, err := r.queues("root").Receive(ctx, "jobs", queue.ReceiveOptions{Max: 100, Wait: time.Second})
			must(err)
			var ids []string
			for _, m := range messages {
				ids = append(ids, string(m.Headers[0].Value))
				must(r.queues("root").Acknowledge(ctx, m.Receipt)[m.Receipt])
			}
			if got := strings.NewReplacer("2000-01-01T00:", "", ":00Z", "").Replace(strings.Join(ids, " ")); got != ticks {
				t.Errorf("in minute %d: %q, want %q", minute, got, ticks)
			}
		}
		r.allow("ann", kmsg.ACLResourceTypeTopic, "jobs", kmsg.ACLOperationWrite)
		r.allow("ann", kmsg.ACLResourceTypeGroup, "jobs", kmsg.ACLOperationAlterConfigs)
		must(r.queues("ann").CreateSchedule(ctx, queue.Schedule{Name: "ann", Queue: "jobs", Cron: "* * * * *"}))
		want(2, "ann@01 ann@02 file@02")

		// Settings that root writes back must not make it the owner, or ann's ticks would go on below.
		settings, err := r.queues("root").Settings(ctx, "jobs")
		must(err)
		must(r.queues("root").Configure(ctx, "jobs", queue.Settings{Group: settings.Group}))

		must(r.queues("root").PauseSchedule(ctx, "jobs", "file"))
		stop()
		time.Sleep(90 * time.Second)
		r, _ = startInBubble(t, dir)
		want(4, "ann@03 ann@04")
		if last, err := r.queues("root").LastTick(ctx, "jobs", "file"); err != nil || last.Sub(begin) != 2*time.Minute {
			t.Errorf("the last tick before the pause and the restart: %v, %v", last, err)
		}

		must(r.queues("root").ResumeSchedule(ctx, "jobs", "file"))
		revoke := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}}
		revoke.UnknownTags.Set(tagged.EvenIfNeeded, nil)
		_, err = revoke.RequestWith(ctx, r.server.Client(r.caller("root")))
		must(err)
		want(6, "file@06")
	})
}
