package connect

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// This file opens connections to brokers. It gives up on a broker that hangs, and says why an
// address does not work: TLS, a login or another protocol.

// brokerDialer connects to brokers that answer. An open connection proves little, because the
// kernel accepts connections for a process that hangs. So the dialer sends a request of its own on
// each new connection, see [Connector.Connect].
//
// A hung broker delays a command by the timeout at most. Then DialContext returns a timeout, and
// the client tries again, with another broker if any will do. The attempt continues in the
// background; the next call for this address takes it over.
type brokerDialer struct {
	Connector
	limit time.Duration // of one attempt
	given []string      // addresses that the user wrote; all others come from the cluster

	mu       sync.Mutex                // guards all below
	timeout  time.Duration             // how long DialContext waits
	attempts map[string][]*dialAttempt // attempts without a caller, by address
	closed   bool
}

// dialAttempt is an attempt to connect, which runs in its own goroutine.
type dialAttempt struct {
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{} // closed when conn and err are set
	conn   net.Conn
	err    error
}

// dialTimeout is how long a command waits for one broker before it tries another.
const dialTimeout = 500 * time.Millisecond

// newBrokerDialer returns a dialer whose attempts end after limit. given are the addresses that the
// user wrote. The error for any other address says that a broker advertises it.
func newBrokerDialer(how Connector, limit time.Duration, given ...string) *brokerDialer {
	return &brokerDialer{
		Connector: how, limit: limit, given: given, timeout: dialTimeout, attempts: map[string][]*dialAttempt{},
	}
}

// DialContext has the signature of [net.Dialer.DialContext].
func (d *brokerDialer) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	attempt, wait := d.take(address)
	timer := time.NewTimer(wait)
	defer timer.Stop()
	err := dialError(address, ErrSilent)
	select {
	case <-attempt.done:
	case <-timer.C:
	case <-ctx.Done():
		err = ctx.Err()
	}
	select {
	case <-attempt.done:
		if attempt.err != nil && !slices.Contains(d.given, address) {
			return nil, &advertisedError{address, attempt.err}
		}
		return attempt.conn, attempt.err
	default:
		d.leave(address, attempt)
		return nil, err
	}
}

// take returns an attempt that an earlier call left behind, or a new one, and how long to wait for
// it.
func (d *brokerDialer) take(address string) (attempt *dialAttempt, wait time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if left := d.attempts[address]; len(left) > 0 {
		d.attempts[address] = left[1:]
		return left[0], d.timeout - time.Since(left[0].began)
	}
	return d.begin(address), d.timeout
}

// leave keeps an attempt for the next call.
func (d *brokerDialer) leave(address string, attempt *dialAttempt) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		attempt.abandon()
		return
	}
	d.attempts[address] = append(d.attempts[address], attempt)
}

func (d *brokerDialer) begin(address string) *dialAttempt {
	ctx, cancel := context.WithTimeout(context.Background(), d.limit)
	attempt := &dialAttempt{began: time.Now(), cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(attempt.done)
		defer cancel()
		attempt.conn, attempt.err = d.Connect(ctx, address)
	}()
	return attempt
}

// abandon ends an attempt and closes its connection.
func (a *dialAttempt) abandon() {
	a.cancel()
	go func() {
		if <-a.done; a.conn != nil {
			_ = a.conn.Close()
		}
	}()
}

// Close ends all attempts that have no caller. Connections that DialContext returned stay open.
func (d *brokerDialer) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	for _, attempts := range d.attempts {
		for _, attempt := range attempts {
			attempt.abandon()
		}
	}
	clear(d.attempts)
}

// first asks all addresses at once. It returns them with the first one that answered in front, or
// the error of each.
func (d *brokerDialer) first(ctx context.Context, addresses []string) (ordered []string, errs map[string]error) {
	answered := make(chan string, len(addresses))
	attempts := map[string]*dialAttempt{}
	began := time.Now()
	for _, address := range addresses {
		if attempts[address] != nil {
			continue
		}
		attempt, _ := d.take(address)
		attempts[address] = attempt
		d.leave(address, attempt) // the client's first call takes it
		go func() {
			<-attempt.done
			answered <- address
		}()
	}
	errs = map[string]error{}
	for len(errs) < len(attempts) {
		select {
		case <-ctx.Done():
			return nil, nil
		case address := <-answered:
			if errs[address] = attempts[address].err; errs[address] != nil {
				continue
			}
			d.measured(time.Since(began))
			rest := slices.DeleteFunc(slices.Clone(addresses), func(other string) bool { return other == address })
			return append([]string{address}, rest...), nil
		}
	}
	return nil, errs
}

// measured raises the timeout for brokers that are far away.
func (d *brokerDialer) measured(answer time.Duration) {
	const times = 4
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timeout = max(d.timeout, times*answer)
}
