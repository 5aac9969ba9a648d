package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/safetext"
)

// connection is embedded by every command that is a client of a cluster.
type connection struct {
	Brokers []string      `short:"b" aliases:"bootstrap-server,broker-list" env:"BALSA_BROKERS" placeholder:"HOST:PORT" help:"Brokers to start from, comma separated (default: those of the profile, or localhost:9092; environment ${env})."`
	Timeout time.Duration `default:"10s" help:"How long one request may take."`
	credentials
}

// dial returns a client after one broker has answered. Without that check franz-go would retry for
// long, because a library cannot know that the address was mistyped; a person at a terminal wants
// to know now. All addresses are asked at once, so that a hung node delays no command.
func (c *connection) dial(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	if c.Timeout <= 0 {
		return nil, usagef("for example --timeout 10s", "--timeout must be positive")
	}
	id, err := c.identity()
	if err != nil {
		return nil, err
	}
	c.connected = id.user
	return c.dialUser(ctx, id, opts...)
}

// dialUser is dial for an identity that was found before. If that names no mechanism, dialUser sets
// the one that works.
func (c *connection) dialUser(ctx context.Context, id *identity, opts ...kgo.Opt) (*kgo.Client, error) {
	if id.mechanism != "" || id.user == "" {
		client, err := c.dialAs(ctx, id, opts)
		return client, id.blameProfile(err)
	}
	// A listener may take one kind of SCRAM only, and Kafka keeps a password for each. The client could
	// try both on one connection, but brokers close it after the first refusal.
	var failed error
	for _, mechanism := range []string{scram512, scram256} {
		attempt := *id
		attempt.mechanism = mechanism
		client, err := c.dialAs(ctx, &attempt, opts)
		if err == nil {
			*id = attempt
			return client, nil
		}
		wrongPassword := errors.Is(err, kerr.SaslAuthenticationFailed)
		if failed == nil || wrongPassword {
			failed = err
		}
		if _, other := errors.AsType[*mechanismError](err); !other && !wrongPassword {
			break
		}
	}
	return nil, id.blameProfile(failed)
}

// blameProfile adds the profile to the error of a connection. A secure server writes a profile by
// itself, so the user may not know that it chose the address and the way to connect.
func (id *identity) blameProfile(err error) error {
	failure, ok := errors.AsType[*commandError](err)
	if !ok || id.profile == "" || failure.code != exitUnreachable {
		return err
	}
	return &commandError{err: fmt.Errorf("%w (profile %s)", failure.err, id.profile), hint: failure.hint + leaveProfile(id.profile), code: failure.code}
}

// leaveProfile returns the end of a hint, which says how to connect without a profile.
func leaveProfile(name string) string {
	return "; `--profile none` ignores the profile, `balsa profile remove " + safetext.Arguments(name) + "` deletes it"
}

func (c *connection) dialAs(ctx context.Context, id *identity, opts []kgo.Opt) (*kgo.Client, error) {
	seeds, err := brokerAddresses(id.brokers)
	if err != nil {
		return nil, err
	}
	login, err := id.login()
	if err != nil {
		return nil, err
	}
	how := connector{tls: id.tls, login: id.logsIn()}
	dialer := newBrokerDialer(how, c.Timeout, seeds...)
	answering, errs := dialer.first(ctx, seeds)
	if len(answering) == 0 {
		dialer.close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, unreachable(seeds, errs)
	}
	pingCtx, timedOut := context.WithTimeout(ctx, c.Timeout)
	defer timedOut()
	pingCtx, stop := context.WithCancelCause(pingCtx)
	defer stop(nil)
	base := []kgo.Opt{
		kgo.SeedBrokers(answering...),
		kgo.ClientID("balsa-cli"),
		kgo.Dialer(dialer.DialContext),
		// The client takes a connection that ends at once for one to a port with TLS. The dialer
		// has had an answer, so the broker has died since.
		kgo.AlwaysRetryEOF(),
		kgo.RetryTimeout(c.Timeout),
		// The default of several seconds protects brokers from many long-lived clients. In a
		// command it would only delay the discovery of a new leader.
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.MetadataMaxAge(partitionsInterval),
		kgo.WithHooks(&loginHook{closed: func() {
			if err := how.loginError(pingCtx, id, answering[0], io.EOF); err != nil {
				stop(err)
			}
		}}),
	}
	if login != nil {
		base = append(base, kgo.SASL(login))
	}
	client, err := kgo.NewClient(append(base, opts...)...)
	if err != nil {
		dialer.close()
		return nil, usagef("", "client options: %w", err)
	}
	context.AfterFunc(client.Context(), dialer.close)
	if err := client.Ping(pingCtx); err != nil {
		client.Close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if refused, ok := errors.AsType[*commandError](context.Cause(pingCtx)); ok {
			return nil, refused
		}
		if refused := how.loginError(ctx, id, answering[0], err); refused != nil {
			return nil, refused
		}
		return nil, unreachable(seeds, map[string]error{answering[0]: err})
	}
	return client, nil
}

// unreachable is the error when no broker answered. It names the cause for each address.
func unreachable(addresses []string, errs map[string]error) error {
	var reasons []string
	problem, hint := "no broker answered at ", unreachableHint
	for i, address := range addresses {
		err, ok := errs[address]
		if !ok || slices.Contains(addresses[:i], address) {
			continue
		}
		reasons = append(reasons, address+": "+reason(err))
		if refused, ok := errors.AsType[*refusal](tlsReason(err)); ok {
			problem, hint = "cannot connect to ", refused.hint
		}
	}
	return &commandError{err: errors.New(problem + strings.Join(reasons, "; ")), hint: hint, code: exitUnreachable}
}

// admin returns an admin client, and a context that ends with the timeout. The caller calls done
// when finished.
func (c *connection) admin(ctx context.Context) (client *kadm.Client, limited context.Context, done func(), err error) {
	kafka, limited, done, err := c.kafka(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	client = kadm.NewClient(kafka)
	client.SetTimeoutMillis(int32(min(c.Timeout, 24*time.Hour).Milliseconds()))
	return client, limited, done, nil
}

// kafka is like admin, for requests that the admin client does not have.
func (c *connection) kafka(ctx context.Context) (client *kgo.Client, limited context.Context, done func(), err error) {
	client, err = c.dial(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout+time.Second)
	return client, limited, func() { cancel(); client.Close() }, nil
}

// brokerAddresses checks the addresses and adds Kafka's port where none is given.
func brokerAddresses(list []string) ([]string, error) {
	var addresses []string
	for _, entry := range list {
		address := strings.TrimSpace(entry)
		if address == "" {
			continue
		}
		if strings.Contains(address, "@") { // the error must not repeat a password
			return nil, usagef("write --brokers host:port; --as names the user", "a broker address cannot have a user or a password before an @")
		}
		if host := strings.Trim(address, "[]"); !strings.Contains(address, ":") || net.ParseIP(host) != nil {
			address = net.JoinHostPort(host, "9092")
		}
		const hint = "write --brokers host:port,host:port"
		_, port, err := net.SplitHostPort(address)
		if err != nil || port == "" {
			return nil, usagef(hint, "broker address %q is not host:port", entry)
		}
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
			return nil, usagef(hint, "broker address %q: the port must be a number from 1 to 65535", entry)
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 {
		return nil, usagef("write --brokers host:port,host:port", "no broker address given")
	}
	return addresses, nil
}
