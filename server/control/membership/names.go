package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"balsa/internal/timers"
)

// names logs host names of brokers that do not resolve, because clients and other brokers only see
// timeouts. It is safe for concurrent use.
type names struct {
	lookup func(ctx context.Context, host string) ([]string, error)
	logger *slog.Logger

	mu sync.Mutex // guards failingSince
	// failingSince is zero for the address of a broker that has resolved, or that was logged.
	failingSince map[string]time.Time
}

func newNames(logger *slog.Logger) *names {
	return &names{lookup: net.DefaultResolver.LookupHost, logger: logger, failingSince: map[string]time.Time{}}
}

// dialed records the result of a connection attempt to another broker. The name of a container or pod
// resolves only while it runs. So a name is logged only if it has never resolved, and not at once.
func (n *names) dialed(address string, err error) {
	var dns *net.DNSError
	failed := errors.As(err, &dns)
	n.mu.Lock()
	since, known := n.failingSince[address]
	due := failed && !since.IsZero() && time.Since(since) >= nameCheckInterval
	switch {
	case !failed || due:
		n.failingSince[address] = time.Time{}
	case !known:
		n.failingSince[address] = time.Now()
	}
	n.mu.Unlock()
	if due {
		n.logger.Error("the host name of another broker does not resolve: check --peers, and DNS on this machine",
			"address", address, "err", err)
	}
}

const (
	nameCheckInterval = 10 * time.Second
	nameCheckTimeout  = 5 * time.Second
)

// checkAdvertised logs an error if the advertised address does not resolve, and repeats the check
// until it does or ctx ends. The first failure is not logged, because a new broker's name may take
// a moment to appear in DNS.
func (n *names) checkAdvertised(ctx context.Context, address string) {
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return
	}
	for failures := 1; ; failures++ {
		within, cancel := context.WithTimeout(ctx, nameCheckTimeout)
		_, err := n.lookup(within, host)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && failures > 2:
			n.logger.Info("the advertised address resolves now", "address", address)
			return
		case err == nil:
			return
		case failures == 2:
			n.logger.Error("the advertised address does not resolve on this machine: clients that cannot resolve it either "+
				"time out; set --advertise to a name or an IP address that they can reach", "address", address, "err", err)
		}
		if !timers.Sleep(ctx, nameCheckInterval) {
			return
		}
	}
}
