package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"balsa/protocol/queue"
)

// TestSharedQueue: the messages of a queue with several groups are not moved from one of them.
func TestSharedQueue(t *testing.T) {
	b := start(t, nil)
	if _, err := b.cluster.Queues.Create(t.Context(), queue.Spec{Name: "q", Groups: []string{"a", "b"}}); err != nil {
		t.Fatal(err)
	}
	b.produce("q", numbered(1)...)
	for _, target := range []string{"/queues/q/move?group=a", "/queues/q/move?group=a&open=0-0", "/queues/q/discard?group=a&open=0-0"} {
		if w := b.send(request(http.MethodPost, target, url.Values{"to": {"q2"}})); w.Code != http.StatusBadRequest {
			t.Errorf("POST %s: %d %s", target, w.Code, w.Body)
		}
	}
	if groups, err := b.cluster.Queues.Describe(t.Context(), "q"); err != nil || len(groups["q"]) > 0 {
		t.Errorf("there is a third group now: %v %v", groups, err)
	}
}

// TestDelayedMessage: a message of a queue can be sent for later.
func TestDelayedMessage(t *testing.T) {
	b := start(t, nil)
	if _, err := b.cluster.Queues.Create(t.Context(), queue.Spec{Name: "q"}); err != nil {
		t.Fatal(err)
	}
	b.post("/queues/q/send", url.Values{"value": {"later"}, "delay": {"15m"}})
	if stats, err := b.cluster.Queues.Stats(t.Context(), "q"); err != nil || stats[0].Delayed != 1 {
		t.Errorf("%+v %v, want one delayed message", stats, err)
	}
	if w := b.send(request(http.MethodPost, "/queues/q/send", url.Values{"value": {"never"}, "delay": {"1 moon"}})); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "never") {
		t.Errorf("a delay that is none: %d %s", w.Code, w.Body)
	}
}

// TestDuplicateInTheForm: the form says that a message was not stored, or that its id has no effect.
func TestDuplicateInTheForm(t *testing.T) {
	b := start(t, nil)
	for _, spec := range []queue.Spec{{Name: "once", Unique: true}, {Name: "plain"}} {
		if _, err := b.cluster.Queues.Create(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}
	form := url.Values{"value": {"job"}, "headers": {"balsa.deduplication.id: a"}}
	b.post("/queues/once/send", form)
	for name, want := range map[string]string{"once": "Not stored: once/0@0", "plain": "id has no effect"} {
		page := b.send(request(http.MethodPost, "/queues/"+name+"/send", form)).Body.String()
		if !strings.Contains(page, want) {
			t.Errorf("%s: %s", name, page)
		}
	}
}

// TestDeadLetters: dead letters are sent again, also changed, or deleted, each by itself.
func TestDeadLetters(t *testing.T) {
	b := start(t, nil)
	ctx, queues := t.Context(), b.cluster.Queues
	if _, err := queues.Create(ctx, queue.Spec{Name: "q"}); err != nil {
		t.Fatal(err)
	}
	b.produce("q", numbered(4)...)
	messages, err := queues.Receive(ctx, "q", queue.ReceiveOptions{Max: 4, Wait: 10 * time.Second})
	if err != nil || len(messages) != 4 {
		t.Fatal(messages, err)
	}
	for _, m := range messages {
		queues.Reject(ctx, m.Receipt)
	}
	for len(numbers(b.get("/queues/q/dead"))) < 4 { // the broker writes them a moment later
	}
	b.post("/queues/q/again?dead=1&open=0-2", nil)
	b.post("/queues/q/discard?dead=1&open=0-0", nil)
	b.post("/queues/q/edit?dead=1&open=0-1", url.Values{"value": {"number 77."}})
	if found := numbers(b.get("/queues/q")); fmt.Sprint(found) != "[2 77]" {
		t.Errorf("the queue has %v, want [2 77]", found)
	}
	if found := numbers(b.get("/queues/q/dead")); fmt.Sprint(found) != "[3]" {
		t.Errorf("the dead letters are %v, want [3]", found)
	}
	if _, err := queues.Create(ctx, queue.Spec{Name: "other"}); err != nil {
		t.Fatal(err)
	}
	at := regexp.MustCompile(`open=(0-\d+)[^>]*>number 77`).FindStringSubmatch(b.get("/queues/q"))
	b.post("/queues/q/move?open="+at[1], url.Values{"to": {"other"}})
	if left, moved := numbers(b.get("/queues/q")), numbers(b.get("/queues/other")); fmt.Sprint(left, moved) != "[2] [77]" {
		t.Errorf("after a move the queues have %v and %v, want [2] and [77]", left, moved)
	}
	if page := b.send(request(http.MethodPost, "/queues/q/move?dead=1", nil)).Body.String(); !strings.Contains(page, "1 moved") {
		t.Errorf("all others again: %s", page)
	}
	b.post("/queues/q/purge", nil)
	if page := b.get("/queues/q"); !strings.Contains(page, "This queue is empty") {
		t.Errorf("after a purge: %s", page)
	}
}

// TestLimitInFlight: the page of a queue says why its workers get no more messages.
func TestLimitInFlight(t *testing.T) {
	b := start(t, nil)
	if _, err := b.cluster.Queues.Create(t.Context(), queue.Spec{Name: "q", MaxInFlight: 100}); err != nil {
		t.Fatal(err)
	}
	b.produce("q", numbered(101)...)
	const note = "At the limit in flight"
	if strings.Contains(b.get("/queues/q"), note) {
		t.Error("a queue without workers is at its limit")
	}
	if messages, err := b.cluster.Queues.Receive(t.Context(), "q", queue.ReceiveOptions{Max: 100, Wait: 10 * time.Second}); len(messages) != 100 {
		t.Fatal(len(messages), err)
	}
	if page := b.get("/queues/q"); !strings.Contains(page, note) {
		t.Errorf("the page lacks the limit: %.3000s", page)
	}
}
