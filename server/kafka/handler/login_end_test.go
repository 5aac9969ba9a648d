package handler

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// oneLife is Logins in which all users and tokens end together.
type oneLife struct{ lasts context.Context }

func (l oneLife) Password(string, uint64) context.Context { return l.lasts }
func (l oneLife) Token(string) context.Context            { return l.lasts }

// reader is a connection of ada, who may read topic t in group g until one of these ends.
type reader struct {
	*saslWorld
	authorizer atomic.Pointer[acl.Authorizer]
	deleteUser context.CancelFunc
}

func newReader(t *testing.T) *reader {
	w := &reader{saslWorld: newSASLWorld(t)}
	var lasts context.Context
	lasts, w.deleteUser = context.WithCancel(context.Background())
	w.broker.SASL.Logins, w.broker.SASL.Audit, w.broker.Authorizer = oneLife{lasts}, nil, w.authorizer.Load
	w.mayRead(kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup)
	w.login("ada", "lovelace")
	return w
}

func (w *reader) mayRead(kinds ...kmsg.ACLResourceType) {
	set := new(acl.Set)
	for _, kind := range kinds {
		set = set.With(acl.Binding{
			Type: kind, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: acl.Wildcard,
			Principal: "User:ada", Host: acl.Wildcard, Operation: kmsg.ACLOperationRead, Allow: true,
		})
	}
	w.authorizer.Store(&acl.Authorizer{Bindings: set})
}

func TestWaitingFetchLosesItsRight(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*reader)
		records bool
		closed  error
	}{
		"another ACL": {func(w *reader) { w.mayRead(kmsg.ACLResourceTypeTopic) }, true, nil},
		"the topic":   {func(w *reader) { w.mayRead() }, false, nil},
		"the user":    {func(w *reader) { w.deleteUser() }, false, ErrLoginEnded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newReader(t)
				time.AfterFunc(time.Second, func() {
					test.change(w)
					w.replica(idT, 0).commit(records(1))
				})
				req := fetchFrom(12, t0)
				req.MaxWaitMillis = 10_000
				reply := w.start(t.Context(), req).Finish(t.Context())
				defer reply.Release()
				if (len(reply.Records) > 0) != test.records || !errors.Is(reply.Close, test.closed) {
					t.Errorf("%d batches, closed with %v", len(reply.Records), reply.Close)
				}
			})
		})
	}
}

func TestWaitingShareFetchLosesItsRight(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*reader)
		want   string
	}{
		"another ACL": {func(w *reader) { w.mayRead(kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup) }, "t0 0-0"},
		"the topic":   {func(w *reader) { w.mayRead(kmsg.ACLResourceTypeGroup) }, "t0 TOPIC_AUTHORIZATION_FAILED"},
		"the group":   {func(w *reader) { w.mayRead(kmsg.ACLResourceTypeTopic) }, "t0"},
		"the user":    {func(w *reader) { w.deleteUser() }, "t0"},
	} {
		for way, arrive := range map[string]func(*testing.T, *fakeReplica){
			"committed":   func(_ *testing.T, r *fakeReplica) { r.commit(records(1)) },
			"handed over": func(t *testing.T, r *fakeReplica) { r.handOver(t, 1) },
		} {
			t.Run(name+", "+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newReader(t)
					time.AfterFunc(time.Second, func() {
						test.change(w)
						arrive(t, w.replica(idT, 0))
					})
					req := sharesFrom("m", 0, t0)
					req.MaxWaitMillis = 10_000
					if got := sharesText(ask[*kmsg.ShareFetchResponse](w.world, req)); got != test.want {
						t.Errorf("%q, want %q", got, test.want)
					}
					if given := w.replica(idT, 0).shares.given; test.want != "t0 0-0" && len(given) > 0 {
						t.Errorf("%v stay locked", given)
					}
				})
			})
		}
	}
}

// A request that was read before the deletion of its user does not run after it.
func TestQueuedRequestOfADeletedUser(t *testing.T) {
	w := newReader(t)
	queued := w.start(t.Context(), kmsg.NewPtrMetadataRequest())
	w.deleteUser()
	if reply := queued.Finish(t.Context()); !errors.Is(reply.Close, ErrLoginEnded) {
		t.Errorf("the queued request: %+v", reply)
	}
	if err := w.refused(smallProduce(-1)); !errors.Is(err, ErrLoginEnded) {
		t.Errorf("the next request: %v", err)
	}
	w.connect()
	if resp := w.login("ada", "lovelace"); resp.ErrorCode != kerr.SaslAuthenticationFailed.Code {
		t.Errorf("a login that ends after the deletion: error %d", resp.ErrorCode)
	}
}

func TestTokenThatIsYoungerThanTheDeletion(t *testing.T) {
	w := newReader(t)
	w.control = func(req kmsg.Request) (kmsg.Response, error) {
		w.deleteUser()
		resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
		resp.HMAC = []byte("secret")
		return resp, nil
	}
	if resp := ask[*kmsg.CreateDelegationTokenResponse](w.world, &kmsg.CreateDelegationTokenRequest{Version: 3}); resp.ErrorCode == 0 || len(resp.HMAC) > 0 {
		t.Errorf("the deleted user gets %+v", resp)
	}
}

func TestWaitEndsWithTheSession(t *testing.T) {
	fetch, shares := fetchFrom(12, t0), sharesFrom("m", 0, t0)
	fetch.MaxWaitMillis, shares.MaxWaitMillis = 3_600_000, 3_600_000
	for _, req := range []kmsg.Request{fetch, shares} {
		synctest.Test(t, func(t *testing.T) {
			w := newSASLWorld(t)
			w.broker.SASL.MaxReauth = time.Minute
			w.login("ada", "lovelace")
			begin := time.Now()
			if w.answer(w.start(t.Context(), req), req); time.Since(begin) != time.Minute {
				t.Errorf("%T waits for %v", req, time.Since(begin))
			}
		})
	}
}
