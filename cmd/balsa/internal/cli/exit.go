package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// This file ends a command: it turns an error into a message, a hint at the remedy, and an exit
// code.

// ExitCode is the exit code of the process.
type ExitCode int

// Exit codes, stable across releases.
const (
	ExitOK          ExitCode = 0   // done
	ExitFailed      ExitCode = 1   // the operation failed, records failed, or the cluster is unhealthy
	ExitUsage       ExitCode = 2   // wrong command, flag or configuration; nothing was done
	ExitUnreachable ExitCode = 3   // no broker answered
	ExitNothing     ExitCode = 4   // no message came in the time that `balsa queue receive` waits
	ExitInterrupted ExitCode = 130 // stopped by a signal before the work was done
	ExitReaderGone  ExitCode = 141 // the reader of the output has ended; a shell reports SIGPIPE like this
)

// Error is an error with an exit code, and with a hint that tells the user the remedy.
type Error struct {
	Err  error
	Hint string // may be empty
	Code ExitCode
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

// UnreachableError says that a broker cannot be reached, and knows a remedy. Unlike the exit code
// of an [Error], that counts only if the command was not interrupted.
type UnreachableError interface {
	error
	Hint() string
}

// ErrPrinted ends a command whose output already shows the failure.
var ErrPrinted = errors.New("already reported")

// Failf returns an error for an operation that failed.
func Failf(hint, format string, args ...any) error {
	return &Error{Err: fmt.Errorf(format, args...), Hint: hint, Code: ExitFailed}
}

// Usagef returns an error for a mistake in the command line. The command must not have changed
// anything yet.
func Usagef(hint, format string, args ...any) error {
	return &Error{Err: fmt.Errorf(format, args...), Hint: hint, Code: ExitUsage}
}

// Report prints err without the secrets in it, and returns its exit code.
func Report(w io.Writer, err error) ExitCode {
	if err == nil {
		return ExitOK
	}
	if errors.Is(err, ErrPrinted) {
		return ExitFailed
	}
	hint, code := Explain(err)
	switch code {
	case ExitReaderGone: // as in `balsa consume | head`, which is no error
		return code
	case ExitInterrupted:
		fmt.Fprintln(w, "balsa: interrupted")
		return code
	case ExitNothing: // not an error
		fmt.Fprintln(w, safetext.Error(err))
		return code
	}
	text := strings.ReplaceAll(safetext.Error(err), context.DeadlineExceeded.Error(), "no answer came in time")
	fmt.Fprintf(Verbatim(w), "balsa: error: %s\n", text)
	if hint != "" {
		fmt.Fprintf(w, "hint: %s\n", safetext.WithoutSecrets(safetext.Line(hint)))
	}
	return code
}

// Explain finds the hint and the exit code of an error.
func Explain(err error) (hint string, code ExitCode) {
	if command, ok := errors.AsType[*Error](err); ok {
		if command.Code == ExitUsage && errors.Is(err, context.Canceled) { // at a prompt
			return "", ExitInterrupted
		}
		return command.Hint, command.Code
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return "", ExitInterrupted
	}
	if _, ok := errors.AsType[*operator.ArchiveError](err); ok {
		return archiveHint, ExitFailed
	}
	if errors.Is(err, kafkaerr.ErrIsolated) || errors.Is(err, syscall.ECONNRESET) {
		return IsolatedHint, ExitUnreachable
	}
	for _, known := range hints {
		if errors.Is(err, known.err) {
			return known.hint, ExitFailed
		}
	}
	if unreachable, ok := errors.AsType[UnreachableError](err); ok {
		return unreachable.Hint(), ExitUnreachable
	}
	if _, ok := errors.AsType[*net.OpError](err); ok || errors.Is(err, context.DeadlineExceeded) {
		return UnreachableHint, ExitUnreachable
	}
	return "", ExitFailed
}

// UnreachableHint is the remedy when no broker answers.
const UnreachableHint = "is a broker running there? start one with `balsa server`, or name another with --brokers host:port"

// IsolatedHint is the remedy when the nodes that answer have lost their cluster.
const IsolatedHint = "`balsa cluster status` names the nodes that are down: start them, or name others with --brokers"

// archiveHint is the remedy when records do not come from the archive.
const archiveHint = "`balsa cluster status` names the cause; " +
	"newer records are on the disks, and `balsa topic describe` shows from which offset"

// RefusedHint is the remedy when the user lacks a right.
const RefusedHint = "an administrator finds out why with `balsa acl explain`, and allows it with `balsa acl add`"

// hints has the remedies of common errors whose text names none.
var hints = []struct {
	err  error
	hint string
}{
	{kerr.UnknownTopicOrPartition, "list the topics with `balsa topic list`, create one with `balsa topic create NAME`"},
	{kerr.TopicAlreadyExists, "`--if-not-exists` makes this a success; change a topic with `balsa topic alter`"},
	{kerr.InvalidReplicationFactor, "the cluster has too few brokers for --replicas; see `balsa cluster status`"},
	{kerr.NonEmptyGroup, "the group has members; stop its consumers first (`balsa group describe` shows them)"},
	{kerr.CoordinatorNotAvailable, "`balsa cluster status` names the nodes that are down"},
	{kerr.GroupIDNotFound, "list the groups with `balsa group list`"},
	{kerr.InvalidConfig, "configs are Kafka's topic configs, see `balsa topic describe NAME --configs`"},
	{kerr.TopicAuthorizationFailed, RefusedHint},
	{kerr.GroupAuthorizationFailed, RefusedHint},
	{kerr.ClusterAuthorizationFailed, RefusedHint},
	{kerr.TransactionalIDAuthorizationFailed, RefusedHint},
	{kerr.DelegationTokenRequestNotAllowed, "connect as a user with a password, with --as; without users the brokers take any access key"},
	{kerr.DelegationTokenAuthorizationFailed, "an administrator makes keys for others; without a name, the key is for yourself"},
	{kerr.DelegationTokenOwnerMismatch, "only its owner or an administrator may delete an access key"},
	{kerr.DelegationTokenNotFound, "`balsa user list-keys` shows the access keys"},
	{kerr.SecurityDisabled, "the brokers enforce no ACLs; start them with --authorize or --secure"},
	{queue.ErrUnsupported, "queues need brokers with share groups: balsa's, or Kafka's from 4.2 on"},
	{queue.ErrReceipt, "receipts are what `balsa queue receive` prints first, or with --format '%r\\n'"},
	{kerr.MessageTooLarge, "raise the topic's max.message.bytes with `balsa topic alter NAME --config max.message.bytes=...`"},
}

// OneLine makes a message of a library fit one line.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", " ") }
