package handler

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forget adds partitions of topic t to those that a request removes from the session.
func forget(req *kmsg.ShareFetchRequest, partitions ...int32) *kmsg.ShareFetchRequest {
	req.ForgottenTopicsData = append(req.ForgottenTopicsData, kmsg.ShareFetchRequestForgottenTopicsData{TopicID: idT, Partitions: partitions})
	return req
}

func TestShareSessionEpochs(t *testing.T) {
	w := newWorld(t)
	fetch := func(epoch int32, want string) {
		t.Helper()
		w.shares(sharesFrom("m", epoch), want)
	}
	acknowledge := func(epoch int32, want string) {
		t.Helper()
		if got := codeName(ask[*kmsg.ShareAcknowledgeResponse](w, acknowledges("m", epoch)).ErrorCode); got != want {
			t.Errorf("acknowledging in epoch %d: %s, want %s", epoch, got, want)
		}
	}
	const none, wrong = "SHARE_SESSION_NOT_FOUND", "INVALID_SHARE_SESSION_EPOCH"
	fetch(1, none)
	fetch(-1, none)
	acknowledge(1, none)
	acknowledge(-1, none)
	acknowledge(0, wrong) // an acknowledgement opens no session

	w.shares(sharesFrom("m", 0, t0), "t0")
	fetch(2, wrong)
	fetch(-2, wrong)
	fetch(1, "")
	fetch(1, wrong) // the same request again
	acknowledge(2, "NONE")
	acknowledge(2, wrong)
	acknowledge(0, wrong)
	fetch(3, "")

	w.shares(sharesFrom("m", 0, t1), "t1") // opens a new session in place of the old one
	fetch(4, wrong)
	fetch(1, "")
	w.shares(sharesFrom("other", 1), none) // another member has no session
	other := sharesFrom("m", 1)
	other.GroupID = kmsg.StringPtr("h")
	w.shares(other, none) // nor has the same member id in another group

	fetch(-1, "")
	fetch(2, none)
	w.shares(sharesFrom("m", 0, t0), "t0")
	acknowledge(-1, "NONE")
	acknowledge(-1, none)
	if n := len(w.broker.shareSessionCache.sessions) + w.broker.shareSessionCache.counted() + len(w.session.shareSessions); n != 0 {
		t.Errorf("%d things are left of sessions", n)
	}
}

// TestShareSessionPartitions: requests add and remove partitions.
func TestShareSessionPartitions(t *testing.T) {
	w := newWorld(t)
	w.shares(sharesFrom("m", 0, t0, t0, t0), "t0") // duplicates do not count
	w.shares(sharesFrom("m", 1, t0, t1), "t1")     // a new partition is named in the response
	w.shares(forget(sharesFrom("m", 2), 0, 0, 9), "")
	w.replica(idT, 0).commit(records(1))
	w.replica(idT, 1).commit(records(1))
	w.shares(sharesFrom("m", 3), "t1 0-0")
	w.shares(forget(sharesFrom("m", 4, t0), 1), "t0 0-0")
	w.shares(forget(sharesFrom("m", 5, t1), 1), "")                  // as in Kafka, partitions are removed after others were added
	if n := w.broker.shareSessionCache.partitions.Held(""); n != 2 { // one is t1, because the member may still acknowledge its records
		t.Errorf("%d partitions", n)
	}
	w.shares(sharesFrom("m", 6, t1), "t1")
	if n := w.broker.shareSessionCache.partitions.Held(""); n != 2 {
		t.Errorf("%d partitions", n)
	}
	// A topic that is deleted and created again has another id.
	w.replica(idT, 0).commit(records(1))
	w.image.DeleteTopic(w.image.TopicByID(idT))
	w.shares(sharesFrom("m", 7), "t0 UNKNOWN_TOPIC_ID, t1 UNKNOWN_TOPIC_ID")
	w.shares(sharesFrom("m", -1), "")
}

func TestShareSessionLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.broker.ShareSessions = 2
		w.dispatcher = NewDispatcher(w.broker)
		w.session = w.dispatcher.NewSession("/127.0.0.1")
		w.shares(sharesFrom("a", 0, t0), "t0")
		w.shares(sharesFrom("b", 0, t0), "t0")
		third := sharesFrom("c", 0, t0)
		third.MaxWaitMillis = 5000
		start := time.Now()
		w.shares(third, "SHARE_SESSION_LIMIT_REACHED")
		if d := time.Since(start); d != 5*time.Second {
			t.Errorf("answered after %v: it will ask again at once", d)
		}
		w.shares(sharesFrom("b", 0, t0), "t0") // a member with a session may replace it
		w.shares(sharesFrom("a", -1), "")
		w.shares(third, "t0")
	})
}

func TestShareSessionPartitionLimit(t *testing.T) {
	s := newShareSessionCache(shareSessionLimits{sessions: 10, now: time.Now}, nil)
	s.partitions.SetLimit(3)
	owner := &Session{}
	open := func(req *kmsg.ShareFetchRequest, want error) {
		t.Helper()
		if _, _, err := s.open(shareOpener{owner: owner}, shareKey{"g", *req.MemberID}, req, false); !errors.Is(err, want) {
			t.Errorf("%s in epoch %d: %v, want %v", *req.MemberID, req.ShareSessionEpoch, err, want)
		}
	}
	open(sharesFrom("a", 0, t0, t1), nil)
	open(sharesFrom("b", 0, t0, t1), kerr.ShareSessionLimitReached)
	open(sharesFrom("b", 0, t0), nil)
	open(sharesFrom("b", 1, t1), kerr.ShareSessionLimitReached)
	open(forget(sharesFrom("a", 1), 0), nil)
	open(sharesFrom("b", 1, t1), nil) // the refused request changed nothing
	if n := s.partitions.Held(""); n != 3 {
		t.Errorf("%d partitions", n)
	}
}

// TestShareSessionEndsWithItsConnection: the member's records are released.
func TestShareSessionEndsWithItsConnection(t *testing.T) {
	w := newWorld(t)
	for p := range int32(2) {
		w.replica(idT, p).commit(records(2))
	}
	calls := func(want ...string) {
		t.Helper()
		got := append(w.replica(idT, 0).shareCalls(), w.replica(idT, 1).shareCalls()...)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
	second := w.dispatcher.NewSession("/127.0.0.2")
	w.shares(sharesFrom("a", 0, t0, t1), "t0 0-1, t1 0-1")
	w.shares(forget(sharesFrom("a", 1), 1), "") // the member may still acknowledge the records of t1
	w.on(second, func() {
		w.shares(sharesFrom("b", 0, t0), "t0")
		w.shares(sharesFrom("detached-c", 0, t0), "t0")
	})
	w.replica(idT, 0).shareCalls()
	w.replica(idT, 1).shareCalls()

	w.session.Close()
	calls("release g/a", "release g/a")
	w.on(second, func() {
		w.shares(sharesFrom("a", 1), "SHARE_SESSION_NOT_FOUND")
		w.shares(sharesFrom("detached-c", 1), "t0 0-1") // a detached member keeps its records until their locks end
	})
	calls("acquire")
	second.Close()
	calls("release g/b")
	if n := len(w.broker.shareSessionCache.sessions) + w.broker.shareSessionCache.counted(); n != 0 {
		t.Errorf("%d things are left of sessions", n)
	}
}

// TestShareSessionEnds: the member closes its session. The acknowledgements in the same request
// count.
func TestShareSessionEnds(t *testing.T) {
	for _, with := range []string{"ShareFetch", "ShareAcknowledge"} {
		t.Run(with, func(t *testing.T) {
			w := newWorld(t)
			r := w.replica(idT, 0)
			r.commit(records(2))
			w.shares(sharesFrom("m", 0, t0, far0), "t0 0-1, far0 NOT_LEADER_FOR_PARTITION leader 2/5")
			r.shareCalls()
			if with == "ShareFetch" {
				w.shares(piggyback(sharesFrom("m", -1), t0, 0, 0, 1), "t0")
			} else if resp := ask[*kmsg.ShareAcknowledgeResponse](w, acknowledges("m", -1, ack(t0, 0, 0, 1))); resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Errorf("%+v", resp)
			}
			if calls := r.shareCalls(); len(calls) != 2 || calls[1] != "release g/m" || !r.shares.decided[0] || !r.shares.free(1) {
				t.Errorf("%q", calls)
			}
		})
	}
}

// TestShareSessionMovesToAnotherConnection: the end of the old connection does not end the new
// session.
func TestShareSessionMovesToAnotherConnection(t *testing.T) {
	w := newWorld(t)
	r := w.replica(idT, 0)
	r.commit(records(1))
	w.shares(sharesFrom("m", 0, t0), "t0 0-0")
	w.shares(sharesFrom("m", 0, t0), "t0") // on the same connection the member keeps its record
	second := w.dispatcher.NewSession("/127.0.0.1")
	w.on(second, func() { w.shares(sharesFrom("m", 0, t0), "t0 0-0") }) // its record was released, and it acquires the record again
	r.shareCalls()
	w.session.Close()
	if calls := r.shareCalls(); len(calls) > 0 {
		t.Errorf("%q", calls)
	}
	w.on(second, func() { w.shares(piggyback(sharesFrom("m", 1), t0, 0, 0, 1), "t0") })
}

// TestShareSessionOfAnotherConnection: a fetch on the member's earlier connection, as from a client
// that knows the broker by two names, does not change the new session. Acknowledgements may come on
// any connection.
func TestShareSessionOfAnotherConnection(t *testing.T) {
	w := newWorld(t)
	w.replica(idT, 0).commit(records(3))
	w.shares(sharesFrom("m", 0, t1, far0), "t1, far0 NOT_LEADER_FOR_PARTITION leader 2/5")
	second := w.dispatcher.NewSession("/127.0.0.1")
	w.on(second, func() { w.shares(sharesFrom("m", 0, t0, t1), "t0 0-2, t1") })
	for _, epoch := range []int32{1, -1} {
		w.shares(forget(sharesFrom("m", epoch), 0), "SHARE_SESSION_NOT_FOUND")
	}
	w.on(second, func() { w.shares(piggyback(sharesFrom("m", 1), t0, 0, 0, 1), "t0") })
	third := w.dispatcher.NewSession("/127.0.0.1")
	for i, epoch := range []int32{2, -1} {
		w.on(third, func() {
			offset := int64(i) + 1
			resp := ask[*kmsg.ShareAcknowledgeResponse](w, acknowledges("m", epoch, ack(t0, offset, offset, 1)))
			if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Errorf("acknowledging in epoch %d: %+v", epoch, resp)
			}
		})
	}
}

// TestShareSessionsSideBySide: a member may fetch different partitions on two connections, as
// franz-go does while it does not know a partition's leader. The end of a session releases only its
// own records.
func TestShareSessionsSideBySide(t *testing.T) {
	w := newWorld(t)
	for p := range int32(2) {
		w.replica(idT, p).commit(records(2))
	}
	second, third := w.dispatcher.NewSession("/127.0.0.1"), w.dispatcher.NewSession("/127.0.0.1")
	w.shares(sharesFrom("m", 0, t0), "t0 0-1")
	w.on(second, func() { w.shares(sharesFrom("m", 0, t1), "t1 0-1") })
	w.shares(piggyback(sharesFrom("m", 1), t0, 0, 0, 1), "t0")
	w.on(second, func() { w.shares(piggyback(sharesFrom("m", 1), t1, 0, 0, 1), "t1") })
	w.on(third, func() {
		if resp := ask[*kmsg.ShareAcknowledgeResponse](w, acknowledges("m", 2, ack(t1, 1, 1, 2))); resp.ErrorCode != 0 {
			t.Errorf("acknowledging on a connection of its own: %+v", resp)
		}
	})
	w.on(second, func() {
		w.shares(sharesFrom("m", 3), "t1 1-1")
		w.shares(sharesFrom("m", 4, t0), "t0") // the partition now belongs to the other session
	})
	w.session.Close()
	if calls := w.replica(idT, 0).shareCalls(); calls[len(calls)-1] == "release g/m" {
		t.Errorf("%q", calls)
	}
	second.Close()
	for p := range int32(2) {
		if !w.replica(idT, p).shares.free(1) {
			t.Errorf("the record in partition %d is not released", p)
		}
	}
	if n := len(w.broker.shareSessionCache.sessions) + w.broker.shareSessionCache.counted(); n != 0 {
		t.Errorf("%d things are left of sessions", n)
	}
}

// TestShareSessionEndsDuringFetch: records that are acquired after the end are released, too.
func TestShareSessionEndsDuringFetch(t *testing.T) {
	w := newWorld(t)
	w.replica(idT, 0).shares.missed = func() { // the fetch has tried t0 and not yet t1
		w.replica(idT, 0).shares.missed = nil
		w.on(w.dispatcher.NewSession("/127.0.0.1"), func() { w.shares(sharesFrom("m", 0, t0, t1), "t0, t1") })
		w.replica(idT, 1).commit(records(1))
	}
	w.shares(sharesFrom("m", 0, t0, t1), "t0, t1")
	if !w.replica(idT, 1).shares.free(0) {
		t.Error("the record is with nobody, and locked")
	}
}

// TestShareSessionAnew: if a member opens a new session on the same connection, it may still
// acknowledge its earlier records. The end of the new session releases them.
func TestShareSessionAnew(t *testing.T) {
	w := newWorld(t)
	for p := range int32(2) {
		w.replica(idT, p).commit(records(2))
	}
	w.shares(sharesFrom("m", 0, t0, t1), "t0 0-1, t1 0-1")
	w.shares(sharesFrom("m", 0, t1), "t1")
	w.shares(piggyback(sharesFrom("m", 1), t0, 0, 0, 1), "t0")
	w.shares(forget(sharesFrom("m", 2), 0, 1), "")
	w.shares(sharesFrom("m", 0), "")
	for p := range int32(2) {
		w.replica(idT, p).shareCalls()
	}
	w.session.Close()
	for p := range int32(2) {
		if calls := w.replica(idT, p).shareCalls(); len(calls) != 1 || calls[0] != "release g/m" {
			t.Errorf("partition %d: %q", p, calls)
		}
	}
	if n := len(w.broker.shareSessionCache.sessions) + w.broker.shareSessionCache.counted(); n != 0 {
		t.Errorf("%d things are left of sessions", n)
	}
}

// TestShareSessionsOfManyConnections uses sessions concurrently, for the race detector.
func TestShareSessionsOfManyConnections(t *testing.T) {
	w := newWorld(t)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for range 50 {
				owner := w.dispatcher.NewSession("/127.0.0.1")
				key := shareKey{"g", fmt.Sprint(i % 4)} // each member has two connections
				for epoch, req := range []*kmsg.ShareFetchRequest{sharesFrom("", 0, t0, t1), forget(sharesFrom("", 1), 0), sharesFrom("", 2, t0)} {
					c, replaced, err := w.broker.shareSessionCache.open(shareOpener{owner: owner}, key, req, false)
					w.broker.releaseShares(replaced...)
					if err != nil {
						continue
					}
					f := &shareFetching{broker: w.broker, req: req, work: new(stopwatch), group: "g", member: key.member, context: c, maxBytes: 1 << 20}
					f.findReplicas(t.Context())
					f.acquire(0)
					c.noteResponse(f.results)
					if epoch == 2 && i%2 == 0 {
						w.broker.releaseShares(c.end())
					}
				}
				owner.Close()
			}
		})
	}
	wg.Wait()
	if n := len(w.broker.shareSessionCache.sessions) + w.broker.shareSessionCache.counted(); n != 0 {
		t.Errorf("%d things are left of sessions", n)
	}
}

// TestShareSessionKeepsFinishedOnes: a request still gets its response after its session was
// replaced.
func TestShareSessionKeepsFinishedOnes(t *testing.T) {
	s := newShareSessionCache(defaultShareSessionLimits(10), nil)
	owner, key := &Session{}, shareKey{"g", "m"}
	c, _, err := s.open(shareOpener{owner: owner}, key, sharesFrom("m", 0, t0, t1), false)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.open(shareOpener{owner: owner}, key, sharesFrom("m", 0, t1), false); err != nil || !c.over() {
		t.Fatalf("%v, over %v", err, c.over())
	}
	results := make([]shareFetched, 2)
	results[0].response.ErrorCode = kerr.NotLeaderForPartition.Code
	if include := c.noteResponse(results); !include[0] || !include[1] {
		t.Errorf("%v", include)
	}
	if c.end() != nil || len(s.sessions) != 1 {
		t.Error("it ended the session that replaced it")
	}
}

// counted returns the sessions and the partitions that count for clients without a login.
func (s *shareSessionCache) counted() int {
	return int(s.connected.Held("") + s.partitions.Held(""))
}

func TestOneUserCannotTakeAllShareSessions(t *testing.T) {
	s := newShareSessionCache(defaultShareSessionLimits(6), nil)
	open := func(by shareOpener, member string) error {
		_, _, err := s.open(by, shareKey{"g", member}, sharesFrom(member, 0, t0), false)
		return err
	}
	a, b := shareOpener{owner: &Session{}, user: "User:a"}, shareOpener{owner: &Session{}, user: "User:b"}
	for _, member := range []string{"1", "2", "3", "4", "5"} {
		if err := open(a, member); err != nil {
			t.Fatal(err)
		}
	}
	err := open(a, "6")
	if !errors.Is(err, kerr.ShareSessionLimitReached) || !strings.Contains(err.Error(), "share sessions at a node") {
		t.Errorf("one session too many: %v", err)
	}
	if err := open(b, "7"); err != nil {
		t.Errorf("another user: %v", err)
	}
	s.endAll(a.owner)
	if err := open(a, "6"); err != nil {
		t.Errorf("after the others have ended: %v", err)
	}
}
