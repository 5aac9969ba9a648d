// Package connect turns the flags, the environment and the profile of a command into a Kafka
// client that has logged in.
//
// A profile stores the addresses and credentials of a cluster in the user's configuration folder.
package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
	"balsa/protocol/kafkaerr"
	"balsa/server/platform"
)

// Connection is embedded by every command that is a client of a cluster.
type Connection struct {
	Brokers []string      `short:"b" aliases:"bootstrap-server,broker-list" env:"BALSA_BROKERS" placeholder:"HOST:PORT" help:"Brokers to start from, comma separated (default: those of the profile, or localhost:9092; environment ${env})."`
	Timeout time.Duration `default:"10s" help:"How long one request may take."`
	Credentials

	Network platform.Dial `kong:"-"` // nil: that of the operating system
	// Observer says that the command wants a node's view even if the node is isolated.
	Observer bool `kong:"-"`
	// OnlyRecords says that the command reads or writes partitions, which may work on an isolated node.
	OnlyRecords bool `kong:"-"`

	localBroker string `kong:"-"` // see UseLocalServer; empty: defaultBroker
	localCert   string `kong:"-"` // the certificate file of localBroker; may be empty
}

// The client gives up a connection if an answer is later than --timeout, within these limits. Beyond
// mostAnswerTime, a long --timeout would only delay the retry at another broker.
const leastAnswerTime, mostAnswerTime = time.Second, 10 * time.Second

// Dial returns a client after one broker has answered. Without that check franz-go would retry for
// long, because a library cannot know that the address was mistyped; a person at a terminal wants
// to know now. All addresses are asked at once, so that a hung node delays no command.
func (c *Connection) Dial(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	if c.Timeout <= 0 {
		return nil, cli.Usagef("for example --timeout 10s", "--timeout must be positive")
	}
	id, err := c.Identity()
	if err != nil {
		return nil, err
	}
	return c.DialUser(ctx, id, opts...)
}

// DialUser is Dial for an identity that was found before. If that names no mechanism, DialUser sets
// the one that works.
func (c *Connection) DialUser(ctx context.Context, id *Identity, opts ...kgo.Opt) (*kgo.Client, error) {
	if id.Mechanism != "" || id.User == "" {
		client, err := c.dialAs(ctx, id, opts)
		return client, id.blameProfile(err)
	}
	// A listener may take one kind of SCRAM only, and Kafka keeps a password for each. The client could
	// try both on one connection, but brokers close it after the first refusal.
	var failed error
	for _, mechanism := range []string{SCRAM512, SCRAM256} {
		attempt := *id
		attempt.Mechanism = mechanism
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
func (id *Identity) blameProfile(err error) error {
	failure, ok := errors.AsType[*cli.Error](err)
	if !ok || id.Profile == "" || failure.Code != cli.ExitUnreachable || failure.Hint == cli.IsolatedHint {
		return err
	}
	return &cli.Error{
		Err:  fmt.Errorf("%w (profile %s)", failure.Err, id.Profile),
		Hint: failure.Hint + LeaveProfile(id.Profile), Code: failure.Code,
	}
}

// LeaveProfile returns the end of a hint, which says how to connect without a profile.
func LeaveProfile(name string) string {
	return "; `--profile none` ignores the profile, `balsa profile remove " + safetext.Arguments(name) + "` deletes it"
}

func (c *Connection) dialAs(ctx context.Context, id *Identity, opts []kgo.Opt) (*kgo.Client, error) {
	seeds, err := Addresses(id.Brokers)
	if err != nil {
		return nil, err
	}
	login, err := id.login()
	if err != nil {
		return nil, err
	}
	how := Connector{TLS: id.TLS, Login: id.LogsIn(), Network: c.Network, Observer: c.Observer}
	dialer := newBrokerDialer(how, c.Timeout, seeds...)
	answering, errs := dialer.first(ctx, seeds)
	if len(answering) == 0 {
		dialer.Close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, unreachable(seeds, errs)
	}
	if c.Observer { // one seed only: the client would mix the views of all
		answering = []string{how.vantage(ctx, answering)}
	}
	pingCtx, timedOut := context.WithTimeout(ctx, c.Timeout)
	defer timedOut()
	pingCtx, stop := context.WithCancelCause(pingCtx)
	defer stop(nil)
	base := []kgo.Opt{
		kgo.SeedBrokers(answering...),
		kgo.ClientID(how.clientID()),
		kgo.Dialer(dialer.DialContext),
		// The client takes a connection that ends at once for one to a port with TLS. The dialer
		// has had an answer, so the broker has died since.
		kgo.AlwaysRetryEOF(),
		kgo.RetryTimeout(c.Timeout),
		// This ends the requests whose context has no deadline.
		kgo.RequestTimeoutOverhead(min(max(c.Timeout, leastAnswerTime), mostAnswerTime)),
		kgo.WithHooks(changeHooks(ctx)...),
		// The default of several seconds protects brokers from many long-lived clients. In a
		// command it would only delay the discovery of a new leader.
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.MetadataMaxAge(PartitionsInterval),
		kgo.WithHooks(&loginHook{closed: func() {
			if err := id.loginError(pingCtx, how, answering[0], io.EOF); err != nil {
				stop(err)
			}
		}}),
	}
	if login != nil {
		base = append(base, kgo.SASL(login))
	}
	if c.OnlyRecords {
		base = append(base, steadyRetries(c.Timeout)...)
	}
	client, err := kgo.NewClient(append(base, opts...)...)
	if err != nil {
		dialer.Close()
		return nil, cli.Usagef("", "client options: %w", err)
	}
	context.AfterFunc(client.Context(), dialer.Close)
	if err = client.Ping(pingCtx); err == nil && !c.Observer && !c.OnlyRecords {
		err = reachesMajority(pingCtx, client)
	}
	if err == nil {
		return client, nil
	}
	closeUnused(client)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if refused, ok := errors.AsType[*cli.Error](context.Cause(pingCtx)); ok {
		return nil, refused
	}
	return nil, id.pingError(ctx, how, answering[0], err)
}

// steadyRetries returns the options of a client that repeats a request at a steady pace until the timeout. An
// isolated node names brokers that may be down, and the client picks among them at random. By default it
// doubles its pause after each failure, so a few unlucky picks would use up the time.
func steadyRetries(timeout time.Duration) []kgo.Opt {
	const pause = 250 * time.Millisecond // the default after the first failure
	return []kgo.Opt{
		kgo.RetryBackoffFn(func(int) time.Duration { return pause }),
		kgo.RequestRetries(int(timeout/pause) + 1),
	}
}

// closeUnused closes a client that the command has never used. A member of a group has begun to join by
// then, and Close would wait for the answer as long as a rebalance may take.
func closeUnused(client *kgo.Client) {
	closed, done := context.WithTimeout(context.Background(), time.Second)
	go func() {
		defer done()
		client.Close()
	}()
	<-closed.Done()
}

// reachesMajority returns errIsolated if only isolated nodes answer. Each request would otherwise
// fail in a way of its own, and none would name the cause.
func reachesMajority(ctx context.Context, client *kgo.Client) error {
	onlyBrokers := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	resp, err := onlyBrokers.RequestWith(ctx, client.SeedBrokers()[0])
	if err == nil && !kafkaerr.IsUnconfirmed(&resp.UnknownTags) {
		return nil
	}
	_, failed := kafkaerr.ConfirmedMetadata(ctx, client, onlyBrokers)
	if errors.Is(failed, kafkaerr.ErrIsolated) || failed != nil && err == nil {
		return errIsolated
	}
	return nil // the command's own requests report other errors
}

// pingError explains why the broker at an address, which has answered before, does not serve.
func (id *Identity) pingError(ctx context.Context, how Connector, address string, err error) error {
	if refused := id.loginError(ctx, how, address, err); refused != nil {
		return refused
	}
	if IsHangUp(err) {
		err = cmp.Or(how.isolation(ctx, address), err)
	}
	return unreachable([]string{address}, map[string]error{address: err})
}

// Kafka returns a client, and a context that ends with the timeout. The caller calls done when
// finished.
func (c *Connection) Kafka(ctx context.Context) (client *kgo.Client, limited context.Context, done func(), err error) {
	client, err = c.Dial(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout+time.Second)
	return client, limited, func() { cancel(); client.Close() }, nil
}

// PartitionsInterval is how often a command that keeps running looks for partitions that were added
// to its topics.
const PartitionsInterval = 5 * time.Second
