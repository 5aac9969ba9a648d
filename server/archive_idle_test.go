package server

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/queue"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// A single node is its own controller, which makes about 3,000 of these requests. So three nodes stay
// below the 20,000 of the manual.
func TestAnIdleNodeMakesFewRequestsOfItsArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := storetest.New()
		s := newInBubble(t, t.TempDir(), slog.New(slog.DiscardHandler), func(c *config.Config, p *platform.Platform) {
			c.ArchiveLocation, c.Backup, c.ArchiveAfter = "s3://bucket/a", true, time.Second
			p.Archive = func(string) store.Backend { return memory }
		})
		s.StartWith(Initial{Queues: []queue.Spec{{Name: "jobs"}}, Topics: []Topic{{Name: "t", Partitions: 8}}})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		defer running.Wait()
		defer cancel()
		requests := func() int64 {
			c := s.archive.Status().Requests
			return c.Puts + c.Gets + c.Lists + c.Deletes
		}
		time.Sleep(2 * time.Minute)
		const measured = 12 * time.Minute
		before := requests()
		time.Sleep(measured)
		if daily := (requests() - before) * int64(24*time.Hour/measured); daily == 0 || daily > 8000 {
			t.Errorf("%d requests a day", daily)
		}
		if status := s.archive.Status(); status.BackupUnconfirmed || status.BackupLag > 10*time.Second {
			t.Errorf("the status is %+v", status)
		}
	})
}
