package network

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/bytepool"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/server/kafka/handler"
)

func TestHeavyRequestsOfOneUserDoNotStarveOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Listener{dispatcher: handler.NewDispatcher(&handler.Broker{}), heavy: make(chan struct{}, 1)}
		answered := make(chan string, 4)
		for _, user := range []string{"a", "a", "a", "b"} {
			raw := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrListGroupsRequest(), 1)
			frame, err := protocol.NewFrameReader(bytes.NewReader(raw), new(bytepool.Pool), 1<<20).Next()
			if err != nil {
				t.Fatal(err)
			}
			p, err := l.dispatcher.Open(handler.Connection{Principal: acl.User(user)}).Start(t.Context(), frame)
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				done, _ := (&conn{listener: l, ctx: t.Context()}).awaitHeavy(p)
				time.Sleep(heavyTime)
				answered <- user
				done()
			}()
			synctest.Wait()
		}
		order := []string{<-answered, <-answered, <-answered, <-answered}
		if want := []string{"a", "b", "a", "a"}; !slices.Equal(order, want) {
			t.Errorf("answered %v, want %v", order, want)
		}
	})
}
