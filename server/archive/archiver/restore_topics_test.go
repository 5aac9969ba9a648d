package archiver

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/server/archive/health"
	"balsa/server/metadata"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestAFinalFailureIsReportedAndNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var image atomic.Pointer[metadata.Image]
		topic := &metadata.Topic{ID: metadata.TopicID{7}, Name: "t"}
		image.Store(metadata.NewImage())
		image.Load().SetTopic(topic)
		archive, _ := store.Wrap(new(storetest.Memory), "") // without a key it cannot fail
		logger := slog.New(slog.DiscardHandler)
		topics, err := newTopicRestorer(topicRestorerConfig{
			FS: vfs.NewMem(), Dir: "/restore", Archive: archive, Image: image.Load,
			Health: health.NewBoard(logger), Logger: logger,
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go topics.Run(ctx)
		_ = topics.Take(topic, 0, "/log")
		synctest.Wait()
		requests := archive.Counts()
		time.Sleep(time.Hour)
		if problems := topics.Health.Problems(); len(problems) != 1 || archive.Counts() != requests {
			t.Errorf("problems %v; requests %v, and %v after the first attempt", problems, archive.Counts(), requests)
		}
		image.Store(metadata.NewImage())
		time.Sleep(2 * restoreRetryPause)
		if problems := topics.Health.Problems(); len(problems) != 0 {
			t.Errorf("after the deletion: %v", problems)
		}
	})
}
