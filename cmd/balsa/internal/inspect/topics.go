// Package inspect reads the partitions, offsets and configs of topics for the commands. Its errors
// have hints.
package inspect

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/suggest"
	"balsa/internal/safetext"
)

// KnownTopics loads the topics named, or all if none is, and fails with a suggestion if one does
// not exist.
func KnownTopics(ctx context.Context, admin *kadm.Client, names ...string) (kadm.TopicDetails, error) {
	list := admin.ListTopics
	if len(names) > 0 {
		list = admin.ListTopicsWithInternal
	}
	details, err := list(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if detail, ok := details[name]; !ok || errors.Is(detail.Err, kerr.UnknownTopicOrPartition) {
			return nil, UnknownTopic(ctx, admin, name)
		} else if detail.Err != nil && len(detail.Partitions) == 0 {
			return nil, exit.Failf("", "topic %s: %w", name, detail.Err)
		}
	}
	return details, nil
}

// HasPartition fails if a topic lacks a partition that a flag names.
func HasPartition(topics kadm.TopicDetails, topic string, partition int32) error {
	if _, ok := topics[topic].Partitions[partition]; ok {
		return nil
	}
	return NoSuchPartition(topic, partition)
}

func NoSuchPartition(topic string, partition int32) error {
	return exit.Usagef("see `balsa topic describe "+topic+"`", "topic %s has no partition %d", topic, partition)
}

// UnknownTopic names the topic that was probably meant.
func UnknownTopic(ctx context.Context, admin *kadm.Client, name string) error {
	all, _ := admin.ListTopics(ctx)
	return NotFound("topic", name, all.Names())
}

// missingError is about a topic or queue that does not exist.
type missingError struct {
	kind, name string
	near       string // the name that was probably meant; may be empty
}

func (e *missingError) Error() string { return e.kind + " " + e.name + " does not exist" }

// NotFound returns a [missingError] with its hint. kind is topic or queue, and existing has their names.
func NotFound(kind, name string, existing []string) error {
	missing := &missingError{kind, name, suggest.Nearest(name, existing)}
	hint := fmt.Sprintf("list the %[1]ss with `balsa %[1]s list`, create this one with `balsa %[1]s create %[2]s`", kind, safetext.Arguments(name))
	if missing.near != "" {
		hint = fmt.Sprintf("did you mean %[2]s? `balsa %[1]s list` shows all %[1]ss", kind, missing.near)
	}
	return exit.Failf(hint, "%w", missing)
}

// ForDeletion changes the hint of [notFound] for a user who wants no such topic or queue.
func ForDeletion(err error) error {
	if missing, ok := errors.AsType[*missingError](err); ok && missing.near == "" {
		return exit.Failf("`balsa "+missing.kind+" list` shows all "+missing.kind+"s; --if-exists makes this a success", "%w", missing)
	}
	return err
}

// WithMessage joins Kafka's error code with the broker's explanation, where it gave one.
func WithMessage(err error, message string) error {
	if err == nil || message == "" || strings.Contains(err.Error(), message) {
		return err
	}
	return &explained{err: err, message: message}
}

// CodeError returns the error of a response's code with the broker's explanation, or nil for code 0.
func CodeError(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return WithMessage(kerr.ErrorForCode(code), *message)
}

// explained keeps errors.Is working on the code while the text is the broker's.
type explained struct {
	err     error
	message string
}

func (e *explained) Error() string {
	if code, ok := errors.AsType[*kerr.Error](e.err); ok {
		return code.Message + ": " + e.message
	}
	return e.err.Error() + ": " + e.message
}

func (e *explained) Unwrap() error { return e.err }

// TopicID writes a topic's UUID as Kafka's own tools do: URL-safe base64 without padding.
func TopicID(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
