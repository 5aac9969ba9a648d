package queue

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unreachable is a cluster without a broker that answers.
type unreachable struct{}

func (c unreachable) Broker(int) unreachable { return c }

func (unreachable) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return nil, errors.New("connection refused")
}

// Calls give up when their timeout ends, also if their context has no end.
func TestPatienceEnds(t *testing.T) {
	q := New(unreachable{})
	q.Patience = time.Minute
	for name, call := range map[string]func(context.Context) error{
		"Describe": func(ctx context.Context) error { _, err := q.Describe(ctx, "jobs"); return err },
		"groups":   func(ctx context.Context) error { _, err := q.shareGroups(ctx); return err },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				begun := time.Now()
				if err := call(ctx); err == nil || time.Since(begun) > 2*time.Minute {
					t.Errorf("after %v: %v", time.Since(begun), err)
				}
			})
		})
	}
}
