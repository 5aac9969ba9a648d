package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/safetext"
	"balsa/protocol/queue"
)

// exitCode is the exit code of the process.
type exitCode int

// Exit codes, stable across releases.
const (
	exitOK          exitCode = 0   // done
	exitFailed      exitCode = 1   // the operation failed, records failed, or the cluster is unhealthy
	exitUsage       exitCode = 2   // wrong command, flag or configuration; nothing was done
	exitUnreachable exitCode = 3   // no broker answered
	exitNothing     exitCode = 4   // no message came in the time that `balsa queue receive` waits
	exitInterrupted exitCode = 130 // stopped by a signal before the work was done
	exitReaderGone  exitCode = 141 // the reader of the output has ended; a shell reports SIGPIPE like this
)

// commandError is an error with an exit code, and with a hint that tells the user the remedy.
type commandError struct {
	err  error
	hint string // may be empty
	code exitCode
}

func (e *commandError) Error() string { return e.err.Error() }
func (e *commandError) Unwrap() error { return e.err }

// errPrinted ends a command whose output already shows the failure.
var errPrinted = errors.New("already reported")

// failf returns an error for an operation that failed.
func failf(hint, format string, args ...any) error {
	return &commandError{err: fmt.Errorf(format, args...), hint: hint, code: exitFailed}
}

// usagef returns an error for a mistake in the command line. The command must not have changed
// anything yet.
func usagef(hint, format string, args ...any) error {
	return &commandError{err: fmt.Errorf(format, args...), hint: hint, code: exitUsage}
}

// report prints err without the secrets in it, and returns its exit code.
func report(w io.Writer, err error) exitCode {
	if err == nil {
		return exitOK
	}
	if errors.Is(err, errPrinted) {
		return exitFailed
	}
	hint, code := explain(err)
	switch code {
	case exitReaderGone: // as in `balsa consume | head`, which is no error
		return code
	case exitInterrupted:
		fmt.Fprintln(w, "balsa: interrupted")
		return code
	case exitNothing: // not an error
		fmt.Fprintln(w, safetext.Error(err))
		return code
	}
	fmt.Fprintf(verbatim(w), "balsa: error: %s\n", safetext.Error(err))
	if hint != "" {
		fmt.Fprintf(w, "hint: %s\n", safetext.WithoutSecrets(safetext.Line(hint)))
	}
	return code
}

// explain finds the hint and the exit code of an error.
func explain(err error) (hint string, code exitCode) {
	if command, ok := errors.AsType[*commandError](err); ok {
		if command.code == exitUsage && errors.Is(err, context.Canceled) { // at a prompt
			return "", exitInterrupted
		}
		return command.hint, command.code
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return "", exitInterrupted
	}
	for _, known := range hints {
		if errors.Is(err, known.err) {
			return known.hint, exitFailed
		}
	}
	if _, ok := errors.AsType[*advertisedError](err); ok {
		return advertisedHint, exitUnreachable
	}
	if _, ok := errors.AsType[*net.OpError](err); ok || errors.Is(err, context.DeadlineExceeded) {
		return unreachableHint, exitUnreachable
	}
	return "", exitFailed
}

const unreachableHint = "is a broker running there? start one with `balsa server`, or name another with --brokers host:port"

const refusedHint = "an administrator finds out why with `balsa acl explain`, and allows it with `balsa acl add`"

// hints has the remedies of common errors whose text names none.
var hints = []struct {
	err  error
	hint string
}{
	{kerr.UnknownTopicOrPartition, "list the topics with `balsa topic list`, create one with `balsa topic create NAME`"},
	{kerr.TopicAlreadyExists, "`--if-not-exists` makes this a success; change a topic with `balsa topic alter`"},
	{kerr.InvalidReplicationFactor, "the cluster has too few brokers for --replicas; see `balsa cluster status`"},
	{kerr.NonEmptyGroup, "the group has members; stop its consumers first (`balsa group describe` shows them)"},
	{kerr.GroupIDNotFound, "list the groups with `balsa group list`"},
	{kerr.InvalidConfig, "configs are Kafka's topic configs, see `balsa topic describe NAME --configs`"},
	{kerr.TopicAuthorizationFailed, refusedHint},
	{kerr.GroupAuthorizationFailed, refusedHint},
	{kerr.ClusterAuthorizationFailed, refusedHint},
	{kerr.TransactionalIDAuthorizationFailed, refusedHint},
	{kerr.DelegationTokenRequestNotAllowed, "connect as a user, with --as; without users the brokers take any access key"},
	{kerr.DelegationTokenAuthorizationFailed, "an administrator makes keys for others; without a name, the key is for yourself"},
	{kerr.DelegationTokenOwnerMismatch, "only its owner or an administrator may delete an access key"},
	{kerr.DelegationTokenNotFound, "`balsa user list-keys` shows the access keys"},
	{kerr.SecurityDisabled, "the brokers enforce no ACLs; start them with --authorize or --secure"},
	{queue.ErrUnsupported, "queues need brokers with share groups: balsa's, or Kafka's from 4.2 on"},
	{queue.ErrReceipt, "receipts are what `balsa queue receive` prints first, or with --format '%r\\n'"},
	{kerr.MessageTooLarge, "raise the topic's max.message.bytes with `balsa topic alter NAME --config max.message.bytes=...`"},
}

// oneLine makes a message of a library fit one line.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", " ") }
