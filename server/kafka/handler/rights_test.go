package handler

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
)

// allow replaces the ACLs: everybody may read and write these topics.
func (w *world) allow(topics ...string) {
	set := new(acl.Set)
	for _, name := range topics {
		for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite} {
			set = set.With(acl.Binding{
				Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name,
				Principal: "User:*", Host: acl.Wildcard, Operation: op, Allow: true,
			})
		}
	}
	by := &acl.Authorizer{Bindings: set}
	w.broker.Authorizer = func() *acl.Authorizer { return by }
}

// A client names its topics only in the first request of a fetch session. If it loses the right to
// read a topic, it gets no more records of that topic.
func TestFetchSessionAfterRightsChanged(t *testing.T) {
	for _, version := range []int16{12, 13} {
		w := newWorld(t)
		w.allow("t")
		first := fetchFrom(version, t0)
		first.SessionEpoch = initialEpoch
		resp := ask[*kmsg.FetchResponse](w, first)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 || resp.SessionID == 0 {
			t.Fatalf("v%d: error %d, session %d", version, code, resp.SessionID)
		}
		w.allow()
		again := fetchFrom(version)
		again.SessionID, again.SessionEpoch = resp.SessionID, 1
		resp = ask[*kmsg.FetchResponse](w, again)
		if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("v%d: after the change: %+v", version, resp.Topics)
		}
	}
}

// A producer that waits for no answer learns of its missing rights when the connection is closed.
func TestRefusedProduceWithoutAnswer(t *testing.T) {
	w := newWorld(t)
	w.allow("far")
	p := w.start(context.Background(), smallProduce(0))
	if reply := p.Finish(context.Background()); reply.Close == nil || reply.Message != nil {
		t.Errorf("%+v", reply)
	}
	if n := len(w.replica(idT, 0).batches); n != 0 {
		t.Errorf("%d batches were written", n)
	}
	w.allow("t")
	p = w.start(context.Background(), smallProduce(0))
	if reply := p.Finish(context.Background()); reply.Close != nil {
		t.Error(reply.Close)
	}
}

// The answers of the guards can be encoded and decoded in every version.
func TestEveryVersionIsRefused(t *testing.T) {
	inEveryVersion(t, func(t *testing.T, key kmsg.Key, version int16) {
		w := newWorld(t)
		w.control = func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil }
		w.allow()
		req := key.Request()
		req.SetVersion(version)
		fillSmall(req)
		if resp := w.answer(w.start(context.Background(), req), req); resp.GetVersion() != version {
			t.Errorf("answered in version %d", resp.GetVersion())
		}
	})
}

// BenchmarkAuthorisation measures requests of a thousand topics, with and without ACLs.
func BenchmarkAuthorisation(b *testing.B) {
	const topics = 1000
	names := make([]string, topics)
	froms := make([]from, topics)
	produce := smallProduce(-1)
	one := produce.Topics[0]
	produce.Topics = nil
	w := newWorld(b)
	for i := range names {
		names[i] = fmt.Sprintf("topic-%d", i)
		id := metadata.TopicID{1, byte(i), byte(i >> 8)}
		w.addTopic(names[i], id, 1, 1)
		froms[i] = t0
		froms[i].topic, froms[i].id = names[i], id
		one.Topic = names[i]
		produce.Topics = append(produce.Topics, one)
	}
	fetch := fetchFrom(12, froms...)
	fetch.MaxWaitMillis = 0
	for name, req := range map[string]kmsg.Request{"Fetch": fetch, "Produce": produce} {
		for _, on := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/%v", name, on), func(b *testing.B) {
				w.broker.Authorizer = nil
				if on {
					w.allow(names...)
				}
				b.ReportAllocs()
				for b.Loop() {
					p := w.start(context.Background(), req)
					reply := p.Finish(context.Background())
					reply.Release()
					p.Release()
					for _, r := range w.replicas {
						r.batches, r.end = r.batches[:0], 0
					}
				}
			})
		}
	}
}
