//go:build hurt

package hurt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/test/harness"
)

// TestHurtLimits lets one user add things of each kind until the node refuses. The refusal, the log
// and the node's health must name the limit, and another user must still get one. The node has a
// hundredth of the usual limits, to be quick.
func TestHurtLimits(t *testing.T) {
	s := newTeams(t, "--limits-percent", "1", "--max-replicas", "316", "--registry-listen", "127.0.0.1:0",
		"--max-connections", "660", "--max-share-sessions", "60", "--fetch-session-cache-size", "60")
	kinds := slices.Collect(bounds.Kinds())
	slices.Reverse(kinds) // the others need topics, owners and tokens
	for _, kind := range kinds {
		t.Run(strings.ReplaceAll(kind.Bound().Name, " ", "-"), func(t *testing.T) {
			c, ok := limitCases[kind]
			if !ok {
				t.Fatalf("the limit on %s has no case", kind)
			}
			first, second := "a", "b"
			if c.administrator {
				first = ""
			}
			a, b := s.login(t, first), s.login(t, second)
			add := c.adder(a)
			var refusal error
			n := 0
			for ; refusal == nil && n < 1000; n++ {
				refusal = add(n)
			}
			want := c.refusal
			if want == "" {
				want = kind.String()
			}
			if n < 2 || refusal == nil || !strings.Contains(refusal.Error(), want) {
				t.Fatalf("after %d requests: %.300v, want %q", n, refusal, want)
			}
			if !a.reached(kind.String()) || !strings.Contains(s.node.LastLines(1000), `limit="`+kind.String()) {
				t.Errorf("the node's health or its log does not name the limit:\n%s", s.node.LastLines(3))
			}
			if !kind.Bound().Undivided {
				b.must(c.adder(b)(0))
			} else if _, err := b.create(b.own("after", int(kind)), 1); err != nil {
				t.Errorf("the other user: %v", err)
			}
			t.Logf("after %d requests: %.200v", n, refusal)
		})
	}
}

// TestHurtController works with the usual limits.
func TestHurtController(t *testing.T) {
	s := newTeams(t)
	a, b := s.login(t, "a"), s.login(t, "b")
	keys := numbered(7000, "share.key.rate.for.%01024d")
	overrides := numbered(len(keys), "share.key.rate.for.%01024d=5/1s")
	const rounds = 5 // 75 MB of entries
	for range rounds {
		a.must(a.configure("a-0", overrides...))
		a.must(a.configure("a-0", keys...))
	}
	s.Eventually("a snapshot replaces the log of the metadata", waitTimeout, func(context.Context) error {
		if found, _ := filepath.Glob(filepath.Join(s.node.DataDir, "*", "snapshots", "*")); len(found) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	var refusal error
	for i := 0; refusal == nil && i < 10; i++ {
		refusal = a.configure(a.own(i), overrides...)
	}
	if !strings.Contains(fmt.Sprint(refusal), bounds.Overrides.String()) {
		t.Errorf("exceptions for ten groups: %v", refusal)
	}
	b.must(b.configure("b-0", overrides[:100]...))

	_, err := a.create("a-jobs", 1, "cleanup.policy=ack")
	a.must(err)
	line := "0 0 " + strings.Repeat("31W,", 120) + "30W 2 4#5"
	costly := alteration(kmsg.ConfigResourceTypeGroupConfig, "a-jobs",
		numbered(100, `share.schedule.%d={"cron":"`+line+`"}`)...)
	costly.ValidateOnly = true
	const senders = 100
	var answered atomic.Int64
	var wg sync.WaitGroup
	var users []*user
	for range senders {
		users = append(users, s.login(t, "a"))
	}
	began := make(chan struct{}, senders)
	for _, u := range users {
		wg.Go(func() {
			_, _ = u.try(costly)
			answered.Add(1)
			began <- struct{}{}
		})
	}
	for range senders / 10 {
		<-began
	}
	b.must(b.configure("b-0", "share.ordering=key"))
	if n := answered.Load(); n > senders*9/10 {
		t.Errorf("the other user has waited for %d of %d requests", n, senders)
	}
	memory, _ := harness.Memory(s.node.PID())
	t.Logf("the other user came after %d of %d requests; node has %d MiB", answered.Load(), senders, memory>>20)
	wg.Wait()
}
