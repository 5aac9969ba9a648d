package controller

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

func TestUsersAreServedRoundRobin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Controller
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		entered, proceed := make(chan string, 10), make(chan struct{})
		send := func(name string, by acl.Principal, req kmsg.Request) {
			go func() {
				if leave, err := c.awaitOwn(ctx, inquiry{Request: req, by: by}); err == nil {
					entered <- name
					<-proceed
					leave()
				}
			}()
			synctest.Wait()
		}
		want := func(names ...string) {
			t.Helper()
			synctest.Wait()
			var got []string
			for len(entered) > 0 {
				got = append(got, <-entered)
			}
			if !slices.Equal(got, names) {
				t.Errorf("%v wait for a decision, want %v", got, names)
			}
		}
		for _, name := range []string{"first", "second", "third"} {
			send(name, acl.Anonymous, &kmsg.CreateTopicsRequest{})
		}
		send("another user", acl.User("b"), &kmsg.CreateTopicsRequest{})
		send("a broker", acl.Anonymous, &kmsg.AllocateProducerIDsRequest{})
		want("first", "another user", "a broker")
		proceed <- struct{}{}
		want("second")
		cancel()
		synctest.Wait()
		close(proceed)
		want()
	})
}
