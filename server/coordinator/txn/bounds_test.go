package txn

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
)

func TestOneUserLeavesRoomForIDs(t *testing.T) {
	h, _ := limited(t, 1)
	fresh := producer{noID, noEpoch}
	var err error
	n := 0
	for ; err == nil && n < 300; n++ {
		_, err = h.initProducer(fmt.Sprintf("a-%01000d", n), fresh)
	}
	if n < 150 || !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("after %d ids: %v", n, err)
	}
	if _, err := h.initProducer(fmt.Sprintf("b-%01000d", 0), fresh); err != nil {
		t.Errorf("another user: %v", err)
	}
	known := fmt.Sprintf("a-%01000d", 0)
	p, err := h.initProducer(known, fresh)
	var partitions []Partition
	for i := range int32(1000) {
		partitions = append(partitions, topic("t", i))
	}
	if err := errors.Join(err, h.add(known, p, partitions[:freePartitions]...)); err != nil {
		t.Errorf("a known id: %v", err)
	}
	if err := h.add(known, p, partitions...); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a large transaction: %v", err)
	}
}

// limited returns a harness with a part of the usual limit. The first letter of an id is its user.
// visits counts the ids that the leader has looked at.
func limited(t *testing.T, percent int) (h *harness, visits *int) {
	h, visits = newHarness(t), new(int)
	h.bounds = bounds.New(bounds.Config{
		Percent: percent, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		UserOf: func(_ bounds.Resource, name string) string {
			*visits++
			return name[:1]
		},
	})
	h.lead()
	return h, visits
}

// commitOnce commits one transaction under a new id, as Flink does for each checkpoint.
func (h *harness) commitOnce(id string) producer {
	h.t.Helper()
	p, err := h.initProducer(id, noProducer)
	if err == nil {
		err = h.add(id, p, topic("t", 0))
	}
	if err == nil {
		_, err = h.end(5, id, p, true)
	}
	if err != nil {
		h.t.Fatalf("%.20s: %v", id, err)
	}
	h.leader.Completed(h.now, id)
	h.collect()
	return p
}

func longName(user string, n int) string { return fmt.Sprintf("%s-%d-%01000d", user, n, 0) }

func TestOldestIDsMakeRoom(t *testing.T) {
	h, _ := limited(t, 1)
	other := h.commitOnce("b-idle")
	zombie := h.commitOnce("a-zombie")
	h.commitOnce("a-zombie")
	undecided, _ := h.initProducer("a-markers", noProducer)
	want(t, "add", h.add("a-markers", undecided, topic("t", 0)), nil)
	_, err := h.end(5, "a-markers", undecided, true)
	want(t, "commit", err, nil)

	var checkpoints []producer
	for n := range 1000 {
		checkpoints = append(checkpoints, h.commitOnce(longName("a", n)))
		if h.advance(time.Second); n == 500 {
			h.failover(0)
		}
		if old := n - 100; old >= 0 {
			_, err := h.end(5, longName("a", old), checkpoints[old], true)
			want(t, "a repeated commit", err, nil)
		}
	}
	if n := len(h.state.transactions); n > 190 || h.status("a-markers") != "PrepareCommit" {
		t.Errorf("%d ids are left, and the one without markers is %s", n, h.status("a-markers"))
	}
	_, err = h.end(5, "b-idle", other, true)
	want(t, "the id of another user", err, nil)
	want(t, "a forgotten zombie", h.add("a-zombie", zombie, topic("t", 0)), kerr.InvalidProducerIDMapping)
	h.commitOnce("a-zombie")
	want(t, "beside a new producer", h.add("a-zombie", zombie, topic("t", 0)), kerr.InvalidProducerIDMapping)
}

// fill adds ids until one is refused.
func (h *harness) fill(t *testing.T) {
	t.Helper()
	for n := range 1000 {
		if _, err := h.initProducer(longName("a", n), noProducer); err != nil {
			want(t, "at the limit", err, kerr.PolicyViolation)
			return
		}
	}
	t.Fatal("no id is refused")
}

func TestIDsStayWhileTheyMayBeNeeded(t *testing.T) {
	h, visits := limited(t, 1)
	oldest := h.commitOnce("a-oldest")
	oldest.epoch++
	h.advance(time.Second)
	h.fill(t)
	*visits = 0
	for range 100 {
		_, err := h.initProducer(longName("a", -1), noProducer)
		want(t, "within the timeout of the others", err, kerr.PolicyViolation)
	}
	if *visits > 100 {
		t.Errorf("100 refusals have looked at %d ids", *visits)
	}
	h.advance(2 * time.Minute)
	h.leader.env.ClockAgreed = func(time.Time) bool { return false }
	_, err := h.initProducer(longName("a", -1), noProducer)
	want(t, "with a disputed clock", err, kerr.PolicyViolation)
	h.leader.env.ClockAgreed = nil
	h.advance(time.Second)

	var partitions []Partition
	for i := range int32(100) {
		partitions = append(partitions, topic("t", i))
	}
	h.hold = true
	added := h.startAdd("a-oldest", oldest, partitions...)
	deletions := len(h.held) - 1
	h.advance(time.Minute) // the next request counts the ids again
	_, refused := h.leader.admit(h.now, "a-new", idBytes)
	if h.collect(); refused != nil || deletions == 0 || len(h.held) != deletions+1 {
		t.Errorf("while %d deletions are being written: %v, %d writes", deletions, refused, len(h.held))
	}
	if h.commitOne(); h.status("a-oldest") == "none" {
		t.Error("an id has made room for its own transaction")
	}
	h.commitAll()
	want(t, "a large transaction", added.error(), nil)
}

func TestCostOfMakingRoomForIDs(t *testing.T) {
	perID := func(percent int) int {
		h, visits := limited(t, percent)
		ids := 200 * percent
		for n := range 5 * ids {
			if n == ids {
				*visits = 0
			}
			req := kmsg.NewPtrInitProducerIDRequest()
			req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, new(longName("a", n)), 1
			code := (*h.handle(req)).(*kmsg.InitProducerIDResponse).ErrorCode
			want(t, "a new id", kerr.ErrorForCode(code), nil)
			h.advance(time.Millisecond)
		}
		return *visits / (4 * ids)
	}
	if small, large := perID(1), perID(10); large > small*5/4 || large > 30 {
		t.Errorf("a new id costs %d visits, and %d with ten times the limit", small, large)
	}
}
