package handler

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/metadata"
)

// alice calls from within the process.
var alice = access.Caller{Principal: acl.User("alice"), Host: "/10.0.0.1", Listener: "WEB", ClientID: "test"}

// A request gets the same answer from Do as on a connection, in every version.
func TestDoAnswersLikeAConnection(t *testing.T) {
	inEveryVersion(t, func(t *testing.T, key kmsg.Key, version int16) {
		answers := make([]kmsg.Response, 0, 3)
		for way := range 3 {
			w := newWorld(t)
			w.control = func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil }
			w.session = w.dispatcher.Open(Connection{Host: alice.Host, Principal: alice.Principal})
			req := key.Request()
			req.SetVersion(version)
			fillSmall(req)
			switch req := req.(type) {
			case *kmsg.FetchRequest:
				req.SessionEpoch = finalEpoch // a session has a random id
				w.replica(idT, 0).add(records(2))
				req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = 1<<20, 1<<20
			case *kmsg.GetTelemetrySubscriptionsRequest:
				req.ClientInstanceID = [16]byte{1} // without one the client gets a random one
			}
			var resp kmsg.Response
			var err error
			switch way {
			case 0:
				resp = w.answer(w.start(context.Background(), req), req)
			case 1:
				resp, err = w.dispatcher.Do(t.Context(), alice, req)
				raw := protocol.AppendResponse(nil, 1, resp)
				resp = decodeResponse(t, req, raw) // empty lists may have been nil
			case 2:
				var body []byte
				body, err = w.dispatcher.DoEncoded(t.Context(), alice, req.Key(), version, req.AppendTo(nil))
				resp = req.ResponseKind()
				err = errors.Join(err, resp.ReadFrom(body))
			}
			if err != nil {
				t.Fatal(err)
			}
			answers = append(answers, resp)
		}
		for _, other := range answers[1:] {
			if !reflect.DeepEqual(answers[0], other) {
				t.Errorf("on a connection:\n%+v\notherwise:\n%+v", answers[0], other)
			}
		}
	})
}

func decodeResponse(t *testing.T, req kmsg.Request, raw []byte) kmsg.Response {
	t.Helper()
	resp, body := req.ResponseKind(), raw[8:]
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		t.Fatal(err)
	}
	return resp
}

func TestDoRefusesWhatAConnectionWouldEnd(t *testing.T) {
	w := newWorld(t)
	for _, test := range []struct {
		name string
		req  func() kmsg.Request
		want error
	}{
		{"an API of brokers", func() kmsg.Request { return kmsg.NewPtrVoteRequest() }, protocol.ErrUnknownAPI},
		{"a version that is not served", func() kmsg.Request { return kmsg.NewPtrFetchRequest() }, ErrUnsupportedVersion},
		{"a name beyond the limit of the protocol", func() kmsg.Request {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Version, req.Groups = 2, []string{strings.Repeat("g", protocol.MaxString+1)}
			return req
		}, protocol.ErrMalformed},
		{"a produce that fails and waits for no answer", func() kmsg.Request {
			req := smallProduce(0)
			req.Topics[0].Topic = "unknown"
			return req
		}, kerr.UnknownTopicOrPartition},
	} {
		t.Run(test.name, func(t *testing.T) {
			if resp, err := w.dispatcher.Do(t.Context(), alice, test.req()); !errors.Is(err, test.want) {
				t.Errorf("%+v, %v, want %v", resp, err, test.want)
			}
		})
	}
}

// Do neither changes nor keeps a request, although the guard takes topics out of it and the log
// writes offsets into its records.
func TestDoLeavesTheRequestAlone(t *testing.T) {
	w := newWorld(t)
	req := smallProduce(-1)
	before := bytes.Clone(req.AppendTo(nil))
	if _, err := w.dispatcher.Do(t.Context(), alice, req); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(req.AppendTo(nil), before) {
		t.Error("the request was changed")
	}
	written := w.replica(idT, 0).batches[0]
	kept := bytes.Clone(written)
	clear(req.Topics[0].Partitions[0].Records)
	if !bytes.Equal(written, kept) {
		t.Error("the partition has the caller's memory")
	}
}

// The quota of a user counts for its requests, whatever its client id.
func TestQuotaOfAUser(t *testing.T) {
	w := newWorld(t)
	entity := metadata.QuotaEntity{User: metadata.QuotaName{Match: metadata.QuotaNamed, Name: "alice"}}
	w.image.Quotas[entity] = map[string]float64{
		metadata.QuotaProduceRate: 1,
	}
	for _, test := range []struct {
		user     string
		throttle bool
	}{{"alice", true}, {"bob", false}} {
		caller := alice
		caller.Principal = acl.User(test.user)
		resp, err := w.dispatcher.Do(t.Context(), caller, smallProduce(-1))
		if err != nil {
			t.Fatal(err)
		}
		if wait := resp.(*kmsg.ProduceResponse).ThrottleMillis; wait > 0 != test.throttle {
			t.Errorf("%s is throttled for %d ms", test.user, wait)
		}
	}
}

// A front end that is gone leaves its share sessions behind. They give way to new ones after a time.
func TestAbandonedShareSessions(t *testing.T) {
	w := newWorld(t)
	w.broker.ShareSessions = 1 // only for connections
	w.dispatcher = NewDispatcher(w.broker)
	w.broker.shareSessionCache.partitions.SetLimit(30) // two sessions for one user
	now := time.Now()
	w.broker.shareSessionCache.limits.now = func() time.Time { return now }
	open := func(member string) int16 {
		t.Helper()
		resp, err := w.dispatcher.Do(t.Context(), alice, sharesFrom(member, 0, t0))
		if err != nil {
			t.Fatal(err)
		}
		return resp.(*kmsg.ShareFetchResponse).ErrorCode
	}
	if a, b := open("a"), open("b"); a != 0 || b != 0 {
		t.Fatalf("errors %d and %d", a, b)
	}
	if code := open("c"); code != kerr.ShareSessionLimitReached.Code {
		t.Errorf("error %d at the limit", code)
	}
	bob := alice
	bob.Principal = acl.User("bob")
	w.broker.shareSessionCache.partitions.SetLimit(37) // room for a third session, but not for alice
	resp, err := w.dispatcher.Do(t.Context(), bob, sharesFrom("d", 0, t0))
	if err != nil || resp.(*kmsg.ShareFetchResponse).ErrorCode != 0 || open("c") == 0 {
		t.Errorf("the last session is not for another user: %+v, %v", resp, err)
	}
	now = now.Add(abandonedAfter)
	if code := open("c"); code != 0 {
		t.Errorf("error %d after the others were abandoned", code)
	}
}
