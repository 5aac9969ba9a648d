package handler

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// sessionFetch sends a fetch in a session. froms are the partitions to add or update.
func sessionFetch(w *world, version int16, id, epoch int32, froms ...from) *kmsg.FetchResponse {
	w.t.Helper()
	req := fetchFrom(version, froms...)
	req.SessionID, req.SessionEpoch = id, epoch
	return ask[*kmsg.FetchResponse](w, req)
}

// named returns the partitions in a response as text.
func named(resp *kmsg.FetchResponse) string {
	var out []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out = append(out, fmt.Sprintf("%s%d", t.Topic, p.Partition))
		}
	}
	return fmt.Sprint(out)
}

func TestSessionIncremental(t *testing.T) {
	for _, version := range []int16{7, 12, 13, 18} {
		w := newWorld(t)
		first := sessionFetch(w, version, 0, initialEpoch, t0, t1)
		id := first.SessionID
		if id == noSession || len(partitionsOf(first)) != 2 {
			t.Fatalf("v%d: no session, or not everything named: %+v", version, first)
		}
		// Without news the response names no partition.
		if r := sessionFetch(w, version, id, 1); len(r.Topics) != 0 || r.ErrorCode != 0 || r.SessionID != id {
			t.Errorf("v%d: %+v", version, r)
		}
		// Records in one partition are sent again until the client fetches from the offset after
		// them.
		w.replica(idT, 1).commit(records(1))
		for epoch := int32(2); epoch <= 3; epoch++ {
			ps := partitionsOf(sessionFetch(w, version, id, epoch))
			if len(ps) != 1 || ps[0].Partition != 1 || len(ps[0].RecordBatches) == 0 {
				t.Errorf("v%d: %+v", version, ps)
			}
		}
		next := t1
		next.offset = 1
		if r := sessionFetch(w, version, id, 4, next); len(r.Topics) != 0 {
			t.Errorf("v%d: nothing new, but %s", version, named(r))
		}
	}
}

// A fetch in a session reads only partitions that changed, also if it waits for records.
func TestSessionReadsNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		quiet, busy := w.replica(idT, 0), w.replica(idT, 1)
		id := sessionFetch(w, 12, 0, initialEpoch, t0, t1).SessionID
		req, offset := fetchFrom(12), int64(0)
		req.SessionID, req.MaxWaitMillis, req.MinBytes = id, 60_000, 1
		for req.SessionEpoch = 1; req.SessionEpoch <= 5; req.SessionEpoch++ {
			begin := time.Now()
			time.AfterFunc(time.Second, func() { busy.commit(records(1)) })
			if got := named(ask[*kmsg.FetchResponse](w, req)); got != "[t1]" || time.Since(begin) != time.Second {
				t.Errorf("%s after %v", got, time.Since(begin))
			}
			offset++
			req.Topics = fetchFrom(12, from{topic: "t", partition: 1, offset: offset}).Topics
		}
		if len(quiet.fetches) != 1 {
			t.Errorf("a partition without news was read %d times", len(quiet.fetches))
		}
		time.AfterFunc(time.Second, func() { quiet.commit(records(1)) })
		if got := named(ask[*kmsg.FetchResponse](w, req)); got != "[t0]" {
			t.Errorf("after a record in the other partition: %s", got)
		}
	})
}

// Partitions forget a session that is dropped, and one that is not used when they change.
func TestSessionUnwatches(t *testing.T) {
	w := newWorld(t)
	id := sessionFetch(w, 12, 0, initialEpoch, t0, t1).SessionID
	if n, m := w.replica(idT, 0).watching(), w.replica(idT, 1).watching(); n != 1 || m != 1 {
		t.Fatalf("%d and %d watch the partitions", n, m)
	}
	w.replica(idT, 0).commit(records(1))
	if n := w.replica(idT, 0).watching(); n != 0 {
		t.Errorf("%d watch a partition that changed", n)
	}
	sessionFetch(w, 12, id, finalEpoch)
	if n := w.replica(idT, 1).watching(); n != 0 {
		t.Errorf("%d watch a partition after the end of the session", n)
	}
}

// A session can be replaced while a fetch of it waits on another connection.
func TestSessionReplacedInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, epoch := range []int32{initialEpoch, 2} {
			w := newWorld(t)
			id := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
			waiting := fetchFrom(12)
			waiting.SessionID, waiting.SessionEpoch, waiting.MaxWaitMillis, waiting.MinBytes = id, 1, 1000, 1
			p := w.start(t.Context(), waiting)
			answered := make(chan struct{})
			go func() {
				defer close(answered)
				w.answer(p, waiting)
			}()
			synctest.Wait()
			r := sessionFetch(w, 12, id, epoch)
			if epoch != initialEpoch && r.ErrorCode != kerr.FetchSessionIDNotFound.Code {
				t.Errorf("a second fetch at the same time: %d", r.ErrorCode)
			}
			<-answered
			if n := w.replica(idT, 0).watching(); n != 0 {
				t.Errorf("epoch %d: %d watch the partition", epoch, n)
			}
		}
	})
}

func TestSessionErrors(t *testing.T) {
	w := newWorld(t)
	id := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
	other := id%math.MaxInt32 + 1
	tests := []struct {
		name      string
		version   int16
		id, epoch int32
		want      int16
	}{
		{"unknown", 12, other, 1, kerr.FetchSessionIDNotFound.Code},
		{"no id", 12, 0, 1, kerr.FetchSessionIDNotFound.Code},
		{"epoch ahead", 12, id, 2, kerr.InvalidFetchSessionEpoch.Code},
		{"epoch nonsense", 12, id, -2, kerr.InvalidFetchSessionEpoch.Code},
		{"ids in a session of names", 13, id, 1, kerr.FetchSessionTopicIDError.Code},
		{"right", 12, id, 1, 0},
		{"replayed", 12, id, 1, kerr.InvalidFetchSessionEpoch.Code},
	}
	for _, test := range tests {
		r := sessionFetch(w, test.version, test.id, test.epoch)
		if r.ErrorCode != test.want || len(r.Topics) != 0 {
			t.Errorf("%s: error %d, %s; want %d", test.name, r.ErrorCode, named(r), test.want)
		}
	}
}

func TestSessionPartitionsChange(t *testing.T) {
	w := newWorld(t)
	id := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
	if got := named(sessionFetch(w, 12, id, 1, t1)); got != "[t1]" {
		t.Errorf("added: %s", got)
	}
	req := fetchFrom(12)
	req.SessionID, req.SessionEpoch = id, 2
	gone := kmsg.NewFetchRequestForgottenTopic()
	gone.Topic, gone.Partitions = "t", []int32{0}
	req.ForgottenTopics = append(req.ForgottenTopics, gone)
	w.replica(idT, 0).commit(records(1))
	w.replica(idT, 1).commit(records(1))
	if got := named(ask[*kmsg.FetchResponse](w, req)); got != "[t1]" {
		t.Errorf("forgotten: %s", got)
	}
	// A session without partitions is closed.
	req.SessionEpoch, gone.Partitions[0] = 3, 1
	if r := ask[*kmsg.FetchResponse](w, req); r.SessionID != noSession || r.ErrorCode != 0 {
		t.Errorf("emptied: %+v", r)
	}
	if s := w.broker.fetchSessionCache; len(s.sessions) != 0 || s.partitions.Held("") != 0 {
		t.Errorf("%d sessions with %d partitions left", len(s.sessions), s.partitions.Held(""))
	}
}

func TestSessionClosedAndReplaced(t *testing.T) {
	w := newWorld(t)
	id := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
	again := sessionFetch(w, 12, id, initialEpoch, t1)
	if again.SessionID == noSession || again.SessionID == id || len(w.broker.fetchSessionCache.sessions) != 1 {
		t.Errorf("replaced %d by %d, %d sessions", id, again.SessionID, len(w.broker.fetchSessionCache.sessions))
	}
	if r := sessionFetch(w, 12, again.SessionID, finalEpoch, t0); r.SessionID != noSession || named(r) != "[t0]" {
		t.Errorf("closed: %+v", r)
	}
	if r := sessionFetch(w, 12, again.SessionID, 1); r.ErrorCode != kerr.FetchSessionIDNotFound.Code {
		t.Errorf("after close: %d", r.ErrorCode)
	}
}

// An error is in every response until it is gone, and the next response shows that it is gone.
func TestSessionErrorThenRecovery(t *testing.T) {
	w := newWorld(t)
	r := w.replica(idT, 0)
	id := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
	r.fail(kerr.NotLeaderForPartition)
	for epoch := int32(1); epoch <= 2; epoch++ {
		if got := named(sessionFetch(w, 12, id, epoch)); got != "[t0]" {
			t.Errorf("error: %s", got)
		}
	}
	r.fail(nil)
	if ps := partitionsOf(sessionFetch(w, 12, id, 3)); len(ps) != 1 || ps[0].ErrorCode != 0 {
		t.Errorf("recovered: %+v", ps)
	}
	if got := named(sessionFetch(w, 12, id, 4)); got != "[]" {
		t.Errorf("then: %s", got)
	}
}

// If a response has room for the records of one partition only, the partitions go round-robin.
func TestSessionRotates(t *testing.T) {
	w := newWorld(t)
	w.replica(idT, 0).commit(records(1))
	w.replica(idT, 1).commit(records(1))
	req := fetchFrom(12, t0, t1)
	req.SessionEpoch, req.MaxBytes = initialEpoch, 1
	resp := ask[*kmsg.FetchResponse](w, req)
	var served []int32
	for range 4 {
		for _, p := range partitionsOf(resp) {
			if len(p.RecordBatches) > 0 {
				served = append(served, p.Partition)
			}
		}
		next := fetchFrom(12)
		next.SessionID, next.SessionEpoch, next.MaxBytes = resp.SessionID, int32(len(served)), 1
		resp = ask[*kmsg.FetchResponse](w, next)
	}
	if want := []int32{0, 1, 0, 1}; !slices.Equal(served, want) {
		t.Errorf("served %v, want %v", served, want)
	}
}

// A topic that is deleted and created again has a new id. A session with topic names continues with
// the new topic, a session with topic ids does not.
func TestSessionTopicRecreated(t *testing.T) {
	w := newWorld(t)
	byName := sessionFetch(w, 12, 0, initialEpoch, t0).SessionID
	byID := sessionFetch(w, 13, 0, initialEpoch, t0).SessionID
	w.image.DeleteTopic(w.image.TopicByID(idT))
	w.addTopic("t", metadata.TopicID{42}, 1, 1)
	w.image.Version++
	w.replica(metadata.TopicID{42}, 0).commit(records(1))
	if ps := partitionsOf(sessionFetch(w, 12, byName, 1)); len(ps) != 1 || ps[0].HighWatermark != 1 {
		t.Errorf("by name: %+v", ps)
	}
	if ps := partitionsOf(sessionFetch(w, 13, byID, 1)); len(ps) != 1 || ps[0].ErrorCode != kerr.InconsistentTopicID.Code {
		t.Errorf("by id: %+v", ps)
	}
	if ps := partitionsOf(sessionFetch(w, 13, 0, initialEpoch, t0)); len(ps) != 1 || ps[0].ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("by id in a new session: %+v", ps)
	}
}

func TestSessionEpochWraps(t *testing.T) {
	if got := nextSessionEpoch(math.MaxInt32); got != 1 {
		t.Errorf("after the largest epoch comes %d", got)
	}
}

// smallCache returns a cache whose sessions may be evicted after a minute of *now.
func smallCache(sessions int, partitions int64, now *time.Time) *fetchSessionCache {
	limits := fetchSessionLimits{sessions: sessions, evictAfter: time.Minute, now: func() time.Time { return *now }}
	s := newFetchSessionCache(limits, nil, nil)
	s.partitions.SetLimit(partitions)
	return s
}

// openSession returns the id of a new session, or noSession.
func openSession(t *testing.T, s *fetchSessionCache, user, topic string, partitions ...int32) int32 {
	t.Helper()
	req := fetchFrom(12)
	req.SessionEpoch = initialEpoch
	for _, p := range partitions {
		req.Topics = append(req.Topics, fetchFrom(12, from{topic: topic, partition: p}).Topics...)
	}
	session, err := s.open(user, req)
	if err != nil {
		t.Fatal(err)
	}
	s.done(session)
	return session.id
}

func TestOneUserLeavesRoomForFetchSessions(t *testing.T) {
	now := time.Unix(1000, 0)
	s := smallCache(6, 60, &now)
	for i := range 6 {
		if got := openSession(t, s, "a", "t", 0) != noSession; got != (i < 5) {
			t.Errorf("session %d of one user: opened is %v", i+1, got)
		}
	}
	other := openSession(t, s, "b", "t", 0)
	if other == noSession {
		t.Fatal("the other user gets no session")
	}

	now = now.Add(2 * time.Minute)
	s.sessions[other].lastUsed = now
	for range 10 {
		openSession(t, s, "a", "t", 0, 1)
		now = now.Add(time.Second)
	}
	req := fetchFrom(12)
	req.SessionID, req.SessionEpoch = other, finalEpoch
	if _, err := s.open("a", req); err != nil || s.sessions[other] == nil {
		t.Errorf("one user has evicted or closed the session of another (%v)", err)
	}

	if openSession(t, smallCache(6, 60, &now), "a", strings.Repeat("x", 30_000), 0) != noSession {
		t.Error("a long name counts as one partition")
	}
}

func TestSessionEviction(t *testing.T) {
	now := time.Unix(1000, 0)
	open := func(s *fetchSessionCache, partitions ...int32) int32 {
		return openSession(t, s, "", "t", partitions...)
	}
	cache := func() *fetchSessionCache { return smallCache(2, 5, &now) }

	s := cache()
	a, b := open(s, 0), open(s, 0, 1)
	if c := open(s, 0, 1, 2); c != noSession {
		t.Error("a session in use was evicted for a new one")
	}
	now = now.Add(2 * time.Minute)
	s.sessions[b].lastUsed = now // a has not been used for long enough to be evicted, b has
	if c := open(s, 0); c == noSession || s.sessions[a] != nil || s.sessions[b] == nil {
		t.Error("the stale session was not the one to go")
	}

	s = cache()
	a, b = open(s, 0), open(s, 0, 1)
	now = now.Add(2 * time.Minute)
	s.sessions[a].lastUsed, s.sessions[b].lastUsed = now, now
	if c := open(s, 0); c != noSession {
		t.Error("an old session was evicted for one of the same size")
	}
	if c := open(s, 0, 1); c == noSession || s.sessions[a] != nil {
		t.Error("an old session was not evicted for a larger one")
	}

	s = cache()
	if c := open(s, 0, 1, 2, 3, 4, 5); c != noSession {
		t.Error("a session beyond the limit of partitions")
	}
	if c := open(s, 0, 1, 2, 3, 4); c == noSession {
		t.Error("no session at the limit of partitions")
	}
	if c := open(s); c != noSession {
		t.Error("a session of nothing")
	}
	if n := s.partitions.Held(""); n != 5 {
		t.Errorf("%d partitions counted", n)
	}
}

// A session that exceeds the limit of partitions is closed, and the client opens another.
func TestSessionGrowsTooLarge(t *testing.T) {
	s := smallCache(2, 2, new(time.Now()))
	req := fetchFrom(12, t0, t1)
	req.SessionEpoch = initialEpoch
	fc, err := s.open("", req)
	if err != nil || fc.id == noSession {
		t.Fatal(fc, err)
	}
	s.done(fc)
	req = fetchFrom(12, from{topic: "u"})
	req.SessionID, req.SessionEpoch = fc.id, 1
	if _, err := s.open("", req); !errors.Is(err, kerr.FetchSessionIDNotFound) {
		t.Errorf("got %v", err)
	}
	if len(s.sessions) != 0 || s.partitions.Held("") != 0 {
		t.Errorf("%d sessions, %d partitions left", len(s.sessions), s.partitions.Held(""))
	}
}
