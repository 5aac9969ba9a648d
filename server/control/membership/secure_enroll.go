package membership

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
)

// Enroll gets the cluster's CA for a node that has none yet, from one of the nodes in Peers
// or Join. While none of them can be reached, it waits until ctx ends. A node that has the
// CA needs no token any more.
func Enroll(ctx context.Context, c *config.Config, token clusterca.Token, logger *slog.Logger) error {
	dir := clusterca.In(c.DataDir)
	ca, err := dir.Load()
	if err != nil {
		return fmt.Errorf("load the cluster's authority: %w", err)
	}
	if ca != nil {
		if !token.Of(ca) {
			return fmt.Errorf("the data directory %s belongs to another cluster (%s) than the join token",
				c.DataDir, ca.Name())
		}
		return nil
	}
	addresses := c.JoinAddresses()
	for _, p := range c.Peers {
		if p.ID != c.NodeID {
			addresses = append(addresses, p.Address)
		}
	}
	if len(addresses) == 0 {
		return errors.New("a join token needs the address of a node: set join or peers")
	}
	var warning throttle.LogLine
	for ctx.Err() == nil {
		ca, refused, unreachable := enroll(ctx, addresses, token)
		switch {
		case ca != nil:
			return dir.Save(ca)
		case refused != nil:
			return refused
		}
		err = unreachable
		if _, due := warning.Due(time.Now(), 10*time.Second); due {
			logger.Warn("waiting for a node of the cluster, to show it the join token", "addresses", strings.Join(addresses, ","), "err", err)
		}
		timers.Sleep(ctx, time.Second)
	}
	return cmp.Or(err, ctx.Err())
}

// enroll asks one node after another.
func enroll(
	ctx context.Context, addresses []string, token clusterca.Token,
) (ca *clusterca.Authority, refused, unreachable error) {
	for _, address := range addresses {
		ca, err := enrollAt(ctx, address, token)
		if err == nil {
			return ca, nil, nil
		}
		if refusal, ok := errors.AsType[*clusterca.Refusal](err); ok { // all nodes would say the same
			return nil, fmt.Errorf("the cluster at %s refuses this node: %w", address, refusal), nil
		}
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" || errors.Is(err, context.DeadlineExceeded) {
			unreachable = errors.Join(unreachable, err)
		} else {
			refused = errors.Join(refused, fmt.Errorf("join the cluster at %s: %w", address, err))
		}
	}
	return nil, refused, unreachable
}

// joinTimeLimit is how long a new node may take to show its token.
const joinTimeLimit = 10 * time.Second

func enrollAt(ctx context.Context, address string, token clusterca.Token) (*clusterca.Authority, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeLimit)
	defer cancel()
	conn, err := (&tls.Dialer{Config: token.Config(time.Now)}).DialContext(ctx, "tcp", address)
	if _, record := errors.AsType[tls.RecordHeaderError](err); record || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil, errors.New("the node speaks no TLS there: it must be the peer address of a node with --secure")
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	return token.Ask(conn)
}
