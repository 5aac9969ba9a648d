package handler

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/auth/sasl"
	"balsa/server/metadata"
)

type fakeContact struct {
	isolated, useless bool
	catchUp           func() // what a confirmation brings; nil: it fails
	hangUps           int
}

func (f *fakeContact) Isolated() bool { return f.isolated }
func (f *fakeContact) Useless() bool  { return f.useless }

func (f *fakeContact) Confirm(context.Context) error {
	if f.catchUp == nil {
		return kafkaerr.ErrIsolated
	}
	f.catchUp()
	return nil
}

// isolate lets broker 1 hear nobody. It still leads the partitions of topic t.
func (w *world) isolate() *fakeContact {
	f := &fakeContact{isolated: true}
	w.broker.Isolation, w.dead[2] = f, true
	w.session.connection.Drain = func() { f.hangUps++ }
	return f
}

// closes returns the reason for which a request ends the connection.
func (w *world) closes(req kmsg.Request) error {
	req.SetVersion(w.dispatcher.find(req.Key()).max)
	return w.start(w.t.Context(), req).Finish(w.t.Context()).Close
}

func sketch(resp *kmsg.MetadataResponse) (text string) {
	for _, b := range resp.Brokers {
		text += fmt.Sprint(b.NodeID, " ")
	}
	for _, t := range resp.Topics {
		text += fmt.Sprintf("%s:%d", *t.Topic, t.ErrorCode)
		for _, p := range t.Partitions {
			text += fmt.Sprintf(" %d/%d", p.Leader, p.ErrorCode)
		}
	}
	return text
}

func TestIsolatedBrokerRedirects(t *testing.T) {
	for _, test := range []struct {
		name    string
		req     *kmsg.MetadataRequest
		want    string
		hangsUp bool
	}{
		{"a topic that it leads", metadataOf(12, "t"), "1 2 3 t:0 1/0 1/0", false},
		{"a topic of the others", metadataOf(12, "far"), "2 3 far:0 -1/5", true},
		{"a topic that may be new", metadataOf(12, "new"), "2 3 new:5", true},
		{"only brokers", metadataOf(12), "1 2 3 ", true},
		{"kafkajs, a topic of the others", metadataOf(kafkaJSMetadata, "far"), "2 3 far:0 -1/0", true},
		{"kafkajs, a topic that may be new", metadataOf(kafkaJSMetadata, "new"), "2 3 new:0", true},
	} {
		w := newWorld(t)
		contact := w.isolate()
		w.broker.AutoCreate, test.req.AllowAutoTopicCreation = func() bool { return true }, true
		w.control = func(kmsg.Request) (kmsg.Response, error) {
			t.Errorf("%s: waits for a controller", test.name)
			return nil, context.DeadlineExceeded
		}
		resp := ask[*kmsg.MetadataResponse](w, test.req)
		if got := sketch(resp); got != test.want || resp.ControllerID != -1 || contact.hangUps > 0 != test.hangsUp {
			t.Errorf("%s: %q, controller %d, %d hang-ups; want %q", test.name, got, resp.ControllerID, contact.hangUps, test.want)
		}
		if marked := kafkaerr.IsUnconfirmed(&resp.UnknownTags); resp.IsFlexible() && marked != test.hangsUp {
			t.Errorf("%s: marked is %t", test.name, marked)
		}
	}
}

func TestObserverGetsTheViewOfAnIsolatedBroker(t *testing.T) {
	w := newWorld(t)
	w.isolate().useless = true
	answer, err := w.dispatcher.Do(t.Context(), access.Caller{}, metadataOf(12, "far"))
	if err != nil {
		t.Fatal(err)
	}
	if resp := answer.(*kmsg.MetadataResponse); sketch(resp) != "1 far:0 -1/5" ||
		!kafkaerr.IsUnconfirmed(&resp.UnknownTags) {
		t.Errorf("%q, not marked or not its own view", sketch(resp))
	}
	if err := w.closes(kmsg.NewPtrApiVersionsRequest()); !errors.Is(err, kafkaerr.ErrIsolated) {
		t.Errorf("another client is not sent away: %v", err)
	}
}

// A broker that was paused hears the others before it has their changes.
func TestBrokerCatchesUpBeforeItDenies(t *testing.T) {
	all := metadataOf(12)
	all.Topics = nil
	for _, req := range []*kmsg.MetadataRequest{metadataOf(12, "zebra"), all} {
		w := newWorld(t)
		w.broker.Isolation = &fakeContact{catchUp: func() { w.addTopic("zebra", metadata.TopicID{9}, 1, 2) }}
		topics := ask[*kmsg.MetadataResponse](w, req).Topics
		if last := topics[len(topics)-1]; *last.Topic != "zebra" || last.ErrorCode != 0 {
			t.Errorf("the last topic is %s, with error %d", *last.Topic, last.ErrorCode)
		}
	}
}

func TestUnconfirmedMetadataIsNotDescribed(t *testing.T) {
	w := newWorld(t)
	w.isolate()
	for _, key := range []kmsg.Key{
		kmsg.DescribeACLs, kmsg.DescribeConfigs, kmsg.DescribeDelegationToken, kmsg.ListPartitionReassignments,
		kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.ListConfigResources,
		kmsg.DescribeTopicPartitions, kmsg.DescribeCluster, kmsg.IncrementalAlterConfigs,
	} {
		if err := w.closes(key.Request()); !errors.Is(err, kafkaerr.ErrIsolated) {
			t.Errorf("%s: %v", key.Name(), err)
		}
	}
}

// Clients give up when a login or a right is refused.
func TestIsolatedBrokerRefusesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSASLWorld(t)
		w.isolate()
		w.handshake(1, sasl.Plain)
		login := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00newcomer\x00secret")}
		if err := w.refused(login); !errors.Is(err, kafkaerr.ErrIsolated) {
			t.Errorf("login of an unknown user: %v", err)
		}
		w.connect()
		if resp := w.login("ada", "lovelace"); resp.ErrorCode != 0 {
			t.Fatalf("login of a known user: %d", resp.ErrorCode)
		}
		w.allow("t")
		if err := w.closes(metadataOf(12, "far")); !errors.Is(err, kafkaerr.ErrIsolated) {
			t.Errorf("a topic without a right: %v", err)
		}
	})
}

// Among five nodes, two can be isolated together.
func TestIsolatedBrokerDoubtsTheLeadersOnItsSide(t *testing.T) {
	w := newWorld(t)
	contact := w.isolate()
	w.dead[2] = false
	if resp := ask[*kmsg.MetadataResponse](w, metadataOf(12, "far")); !kafkaerr.IsUnconfirmed(&resp.UnknownTags) ||
		contact.hangUps == 0 {
		t.Errorf("%s is not marked, or keeps its client", sketch(resp))
	}
}

func TestListsSayThatAShardIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for shard := range int32(16) {
			w.leaders[replicaKey{metadata.CoordinatorTopic, shard}] = raft.Leadership{Leader: 2}
		}
		for leader, want := range map[raft.NodeID]int16{1: 0, 3: kerr.CoordinatorNotAvailable.Code} {
			w.leaders[replicaKey{metadata.CoordinatorTopic, 7}] = raft.Leadership{Leader: leader}
			groups := ask[*kmsg.ListGroupsResponse](w, kmsg.NewPtrListGroupsRequest())
			transactions := ask[*kmsg.ListTransactionsResponse](w, kmsg.NewPtrListTransactionsRequest())
			if groups.ErrorCode != want || transactions.ErrorCode != want {
				t.Errorf("with leader %d: errors %d and %d, want %d", leader, groups.ErrorCode, transactions.ErrorCode, want)
			}
		}
	})
}

func TestOnlyAnIsolatedBrokerDropsAbandonedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ isolated, left bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
			b := &Broker{Isolation: &fakeContact{isolated: c.isolated}}
			waiting, leave := context.WithCancel(t.Context())
			ctx, stop := b.untilAbandoned(t.Context(), waiting)
			if c.left {
				leave()
			}
			time.Sleep(time.Second)
			if dropped := ctx.Err() != nil; dropped != (c.isolated && c.left) {
				t.Errorf("%+v: dropped is %t", c, dropped)
			}
			stop()
			leave()
		}
	})
}
