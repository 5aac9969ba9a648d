package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
	"balsa/protocol/kafkaerr"
)

// loginHook notices that a broker closes connections without an answer. It does so if it wants a
// user, but the client takes it for one that has died, and tries again. So once is no proof.
type loginHook struct {
	hangUps atomic.Int32
	closed  func()
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (h *loginHook) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if IsHangUp(err) && h.hangUps.Add(1) == 2 {
		go h.closed()
	}
}

// loginError explains why a broker that answers does not serve this user. It returns nil if the
// login is not known to be the cause. Old brokers of Kafka close the connection where others send an error.
func (id *Identity) loginError(ctx context.Context, c Connector, address string, err error) error {
	from := ""
	if id.Profile != "" {
		from = " (profile " + id.Profile + ")"
	}
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		if id.Mechanism == OAuthBearer {
			return cli.Failf("get another token, or log in with a password",
				"%s refuses the token%s: %w", address, from, err)
		}
		return id.refused(address, from)
	}
	noUsers := errors.Is(err, kerr.IllegalSaslState)
	if !noUsers && !IsHangUp(err) && !errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return nil
	}
	if IsHangUp(err) && c.isolated(ctx, address) { // it refuses no login: it may have old passwords
		return nil
	}
	wanted, unknown := c.wantedLogin(ctx, address)
	switch {
	case unknown != nil && !noUsers, !c.Login && wanted == nil:
		return nil
	case !c.Login:
		return cli.Failf("name one with --as USER, or a profile with --profile NAME",
			"%s wants a user (%s)", address, strings.Join(wanted, ", "))
	case noUsers || wanted == nil:
		return cli.Failf("leave out --as or add `--profile none`, or use the port of a listener with SASL",
			"%s takes no users, and you connect as %s%s", address, id.User, from)
	case !slices.Contains(wanted, id.Mechanism):
		return cli.Failf("choose one of them with --mechanism", "%w", &mechanismError{address, id.Mechanism, wanted})
	}
	closes := &kafkaerr.Error{Err: kerr.SaslAuthenticationFailed, Text: fmt.Sprintf(
		"%s refuses user %s%s: the name or the password is wrong, or the user is at its limit on connections",
		address, id.User, from)}
	return cli.Failf("the node's log has the reason, and an administrator's `balsa doctor` names a limit", "%w", closes)
}

func (id *Identity) refused(address, from string) error {
	hint := "an administrator sets a new password with `balsa user password " + safetext.Arguments(id.User) + "`"
	if id.passwordIsVariable {
		hint = "the password came from BALSA_PASSWORD: if it is another user's, unset it or use --password-file; " +
			"otherwise " + hint
	}
	return &cli.Error{
		Err: fmt.Errorf("%s refuses user %s%s: the name or the password is wrong: %w",
			address, id.User, from, kerr.SaslAuthenticationFailed),
		Hint: hint,
		Code: cli.ExitFailed,
	}
}

// mechanismError says that a listener does not offer the mechanism of a login.
type mechanismError struct {
	address, tried string
	offered        []string
}

func (e *mechanismError) Error() string {
	return fmt.Sprintf("%s does not take a login by %s, only by %s", e.address, e.tried, strings.Join(e.offered, ", "))
}
