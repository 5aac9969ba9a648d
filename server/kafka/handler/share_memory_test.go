package handler

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// A fetch waits until there is memory for its records: until another answer was sent, or until
// max.wait ends. Its acknowledgements do not wait.
func TestShareFetchWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		size := len(records(1))
		w.broker.ShareMemory = delivery.NewMemory(int64(2 * size))
		r := w.replica(idT, 0)
		ask := func(req *kmsg.ShareFetchRequest, wait time.Duration) string {
			req.MinBytes, req.MaxWaitMillis = 1, int32(wait.Milliseconds())
			return sharesText(w.answer(w.start(context.Background(), req), req).(*kmsg.ShareFetchResponse))
		}
		r.commit(records(1))
		first := w.start(context.Background(), sharesFrom("m", 0, t0))
		defer first.Release()
		sent := first.Finish(context.Background())
		if len(sent.Records) != 1 {
			t.Fatalf("%d pieces of records", len(sent.Records))
		}
		r.commit(records(2)) // no memory for them while the first response is being sent
		began := time.Now()
		if got := ask(piggyback(sharesFrom("m", 1), t0, 0, 0, int8(share.Accept)), time.Second); got != "t0" || time.Since(began) != time.Second {
			t.Errorf("%q after %v", got, time.Since(began))
		}
		time.AfterFunc(2*time.Second, sent.Release)
		began = time.Now()
		if got := ask(sharesFrom("m", 2), 10*time.Second); got != "t0 1-2" || time.Since(began) != 2*time.Second {
			t.Errorf("%q after %v", got, time.Since(began))
		}
		if !w.broker.ShareMemory.Claim().Grow(int64(2 * size)) {
			t.Error("memory is not released")
		}
	})
}
