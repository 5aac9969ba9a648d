package leadership

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/node/nodes/nodestest"
)

func TestStaleUntilConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := nodestest.New(3, 3)
		controller, n := newContactNode(t, network, 1), newContactNode(t, network, 3)
		pause := func() { n.currentAt.Store(new(time.Now().Add(-time.Hour))) }
		for _, step := range []struct {
			name   string
			change func()
			stale  bool
		}{
			{"the node starts", func() {}, true},
			{"it is ready", func() { go n.Run(t.Context()) }, false},
			{"it loses the controller", func() { network.Cut(3, 1); controller.apply(7) }, true},
			{"it hears the controller, but lacks a change", func() { network.Cut(3) }, true},
			{"it has the change", func() { n.apply(7) }, false},
			{"it was paused during a change", func() { controller.apply(8); pause() }, true},
			{"it has that change", func() { n.apply(8) }, false},
		} {
			n.set(step.change)
			time.Sleep(2 * controllerTimeout)
			synctest.Wait()
			if n.Stale() != step.stale {
				t.Errorf("%s: stale is %t", step.name, n.Stale())
			}
		}
		before := n.rounds.Load()
		time.Sleep(time.Minute)
		if more := n.rounds.Load() - before; more > 2 || n.Stale() {
			t.Errorf("a node in contact asked the controller %d times; stale is %t", more, n.Stale())
		}
	})
}

func TestStuckMetadataBecomesStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := nodestest.New(3, 3)
		controller, n := newContactNode(t, network, 1), newContactNode(t, network, 3)
		var logged strings.Builder
		n.logger = slog.New(slog.NewTextHandler(&logged, nil))
		time.AfterFunc(time.Second, func() { controller.apply(7) })
		ctx, cancel := context.WithTimeout(t.Context(), confirmInterval+2*staleWarning)
		defer cancel()
		n.Run(ctx)
		if !n.Stale() || !strings.Contains(logged.String(), "retention and compaction are paused") {
			t.Errorf("stale is %t, and the log has %q", n.Stale(), logged.String())
		}
	})
}
