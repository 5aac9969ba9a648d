package queue

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// fakeLeader is the only leader of a queue, for the members of a Pool.
type fakeLeader struct {
	available chan Message

	mu       sync.Mutex
	joined   int   // guarded by mu, as all below
	members  int   // that have not left
	asked    int   // requests
	joinErr  error // for the next members
	failures chan error
}

type fakeMember struct{ leader *fakeLeader }

// testPool runs a test with a Pool and a fake leader. At the end nothing may be left of its calls.
func testPool(t *testing.T, test func(t *testing.T, pool *Pool, leader *fakeLeader)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		leader := &fakeLeader{available: make(chan Message, 100), failures: make(chan error, 10)}
		pool := NewPool(nil)
		pool.join = func(context.Context, MemberConfig) (pooledMember, error) {
			leader.mu.Lock()
			defer leader.mu.Unlock()
			if leader.joinErr != nil {
				return nil, leader.joinErr
			}
			leader.joined++
			leader.members++
			return &fakeMember{leader}, nil
		}
		test(t, pool, leader)
		time.Sleep(lineIdleTime + time.Second)
		if counts := leader.counts(); counts[1] != 0 || pool.waiting != 0 || len(pool.lines) != 0 {
			t.Errorf("%d members are left, %d calls and %d lines", counts[1], pool.waiting, len(pool.lines))
		}
	})
}

func (l *fakeLeader) send(n int) {
	for i := range n {
		l.available <- Message{Record: &kgo.Record{Value: []byte(strconv.Itoa(i))}}
	}
}

// counts returns how many members have joined, how many are left, and the number of requests.
func (l *fakeLeader) counts() [3]int {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return [3]int{l.joined, l.members, l.asked}
}

func (m *fakeMember) Receive(ctx context.Context, limit int, wait time.Duration) (messages []Message, err error) {
	m.leader.mu.Lock()
	m.leader.asked++
	m.leader.mu.Unlock()
	time.Sleep(time.Millisecond) // the request takes a while
	if wait > 0 {
		select {
		case message := <-m.leader.available:
			messages = append(messages, message)
			time.Sleep(time.Millisecond) // the test sends more
		case err := <-m.leader.failures:
			return nil, err
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	for len(messages) < limit {
		select {
		case message := <-m.leader.available:
			messages = append(messages, message)
		default:
			return messages, nil
		}
	}
	return messages, nil
}

func (m *fakeMember) releaseUnseen(messages []Message) {
	for _, message := range messages {
		m.leader.available <- message
	}
}

func (m *fakeMember) leave() {
	m.leader.mu.Lock()
	defer m.leader.mu.Unlock()
	m.leader.members--
}

// outcome is what a call of Receive returned.
type outcome struct {
	call     int
	messages string
	err      error
}

// receiveAll starts n calls, one after the other. The channel gets their outcomes.
func receiveAll(ctx context.Context, pool *Pool, n int, o ReceiveOptions) chan outcome {
	outcomes := make(chan outcome, n)
	for i := range n {
		go func() {
			messages, err := pool.Receive(ctx, "q", o)
			outcomes <- outcome{i, values(messages), err}
		}()
		synctest.Wait()
	}
	return outcomes
}

func TestPoolGivesMessagesToTheOldestCalls(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		outcomes := receiveAll(t.Context(), pool, 4, ReceiveOptions{Max: 2, Wait: 20 * time.Second})
		time.Sleep(time.Second)
		leader.send(5)
		got := []outcome{<-outcomes, <-outcomes, <-outcomes}
		slices.SortFunc(got, func(a, b outcome) int { return a.call - b.call })
		if want := []outcome{{0, "0 1", nil}, {1, "2 3", nil}, {2, "4", nil}}; !slices.Equal(got, want) {
			t.Errorf("the calls returned %v, want %v", got, want)
		}
		time.Sleep(time.Minute)
		if last := <-outcomes; last != (outcome{call: 3}) {
			t.Errorf("the last call returned %v", last)
		}
		leader.send(1)
		if leader.counts(); len(leader.available) != 1 {
			t.Error("a message was taken for nobody")
		}
	})
}

// Two workers never have messages of one key at once, if the leader gives several of them together.
func TestPoolKeepsKeysTogether(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		outcomes := receiveAll(t.Context(), pool, 3, ReceiveOptions{Max: 2, Wait: 20 * time.Second, KeyLimit: 2})
		time.Sleep(time.Second)
		leader.send(1)
		<-outcomes
		time.Sleep(time.Second) // now one request is for both other calls
		for i, key := range []string{"a", "b", "a", "b"} {
			leader.available <- Message{Record: &kgo.Record{Key: []byte(key), Value: []byte(strconv.Itoa(i))}}
		}
		got := []outcome{<-outcomes, <-outcomes}
		slices.SortFunc(got, func(a, b outcome) int { return a.call - b.call })
		if want := []outcome{{1, "0 2", nil}, {2, "1 3", nil}}; !slices.Equal(got, want) {
			t.Errorf("the calls returned %v, want %v", got, want)
		}
	})
}

// Idle calls cost no requests, however many they are.
func TestPoolPollsOnceForAllCalls(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		const calls = 1000
		outcomes := receiveAll(t.Context(), pool, calls, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(10 * time.Second)
		// The first round has the first call, the second round all others. Then one member polls.
		if counts := leader.counts(); counts != [3]int{2, 1, 3} {
			t.Errorf("%d members joined, %d are left, with %d requests", counts[0], counts[1], counts[2])
		}
		for range calls {
			if o := <-outcomes; o.err != nil || o.messages != "" {
				t.Fatal(o)
			}
		}
	})
}

// A call without Wait has an answer of its own, and does not wait for the calls that do.
func TestPoolShortCalls(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		long := receiveAll(t.Context(), pool, 1, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(time.Second)
		begun := time.Now()
		short := receiveAll(t.Context(), pool, 50, ReceiveOptions{Max: 10})
		for range 50 {
			if o := <-short; o.err != nil || o.messages != "" {
				t.Error(o)
			}
		}
		if took := time.Since(begun); took != 2*time.Millisecond {
			t.Errorf("50 calls took %v, want the time of two requests", took)
		}
		leader.send(1)
		if o := <-long; o.messages != "0" {
			t.Error(o)
		}
	})
}

func TestPoolReportsErrorsToAllCalls(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		outcomes := receiveAll(t.Context(), pool, 10, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(time.Second)
		leader.failures <- kerr.TopicAuthorizationFailed
		for range 10 {
			if o := <-outcomes; !errors.Is(o.err, kerr.TopicAuthorizationFailed) {
				t.Error(o)
			}
		}
		leader.send(1)
		if messages, err := pool.Receive(t.Context(), "q", ReceiveOptions{}); err != nil || len(messages) != 1 {
			t.Errorf("after the error: %q, %v", values(messages), err)
		}
	})
}

func TestPoolNoticesThatAQueueIsNew(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		outcomes := receiveAll(t.Context(), pool, 2, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(time.Second)
		gone := &NotFoundError{Queue: "q"}
		leader.failures <- gone
		time.Sleep(time.Second)
		leader.send(1) // to the new queue
		if o := <-outcomes; o != (outcome{0, "0", nil}) {
			t.Error(o)
		}
		leader.mu.Lock()
		leader.joinErr = gone
		leader.mu.Unlock()
		leader.failures <- gone
		if o := <-outcomes; !errors.Is(o.err, gone) {
			t.Error(o)
		}
	})
}

// When a client disconnects, its call gets no messages, and the last call takes the poll with it.
func TestPoolForgetsCallsThatEnd(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := receiveAll(ctx, pool, 2, ReceiveOptions{Wait: 20 * time.Second})
		other := receiveAll(t.Context(), pool, 1, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(time.Second)
		cancel()
		for range 2 {
			if o := <-ended; !errors.Is(o.err, context.Canceled) {
				t.Error(o)
			}
		}
		leader.send(1)
		if o := <-other; o.messages != "0" {
			t.Error(o)
		}
		ctx, cancel = context.WithCancel(t.Context())
		ended = receiveAll(ctx, pool, 1, ReceiveOptions{Wait: 20 * time.Second})
		time.Sleep(lineIdleTime + time.Second) // now only the member that polls is left
		cancel()
		<-ended
		leader.send(1)
		if leader.counts(); len(leader.available) != 1 {
			t.Error("a message was taken for nobody")
		}
	})
}

func TestPoolLimits(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, _ *fakeLeader) {
		pool.waiting += maxWaitingCalls - 1
		last := receiveAll(t.Context(), pool, 1, ReceiveOptions{})
		if _, err := pool.Receive(t.Context(), "q", ReceiveOptions{}); !errors.Is(err, ErrBusy) {
			t.Errorf("with %d calls: %v", maxWaitingCalls, err)
		}
		if o := <-last; o.err != nil {
			t.Error(o)
		}
		pool.waiting -= maxWaitingCalls - 1
		pool.mu.Lock()
		for i := range maxLines - 2 { // q has a line, too
			pool.lines[lineKey{queue: strconv.Itoa(i)}] = nil
		}
		pool.mu.Unlock()
		for _, name := range []string{"last", "beyond"} {
			if _, err := pool.Receive(t.Context(), name, ReceiveOptions{}); errors.Is(err, ErrBusy) != (name == "beyond") {
				t.Errorf("queue %s: %v", name, err)
			}
		}
		pool.mu.Lock()
		defer pool.mu.Unlock()
		maps.DeleteFunc(pool.lines, func(_ lineKey, l *line) bool { return l == nil })
	})
}

func (m *fakeMember) retired() bool { return false }

// The last call may leave just before its round begins. Nothing would end that round.
func TestRoundWithoutCallsAsksForNothing(t *testing.T) {
	testPool(t, func(t *testing.T, pool *Pool, leader *fakeLeader) {
		l := &line{pool: pool, key: lineKey{queue: "q"}.polling()}
		l.round()
		l.dropMember()
		if counts := leader.counts(); counts != [3]int{} {
			t.Errorf("members that joined, that are left, and requests: %v", counts)
		}
	})
}
