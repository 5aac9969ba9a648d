// Package bridge gives the front end for SQS what it needs of a broker beyond Kafka's requests: the names
// and lengths of queues, access keys, and a way to another node. All methods are safe for concurrent use.
package bridge

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/sqs"
	"balsa/server/stats/history"
	"balsa/server/stats/queuestate"
)

// Config has the parts of a broker that a Bridge uses. All fields are required.
type Config struct {
	Machine  *metadata.Machine
	Resolver *metadata.Resolver
	Confirm  func(context.Context) error // leadership.Contact.Confirm
	States   *queuestate.Service
	History  *history.Node
	// Rights returns nil if ACLs are not enforced. Then Audit is nil too.
	Rights func(access.Caller) *access.Rights
	Audit  *access.Audit
}

// Bridge has the functions for sqs.Config.
type Bridge struct {
	config Config
	names  *queueNames
	topics *queueTopics
}

// New returns a Bridge.
func New(c Config) *Bridge {
	return &Bridge{
		config: c,
		names:  &queueNames{image: c.Machine.Image, resolver: c.Resolver, rights: c.Rights},
		topics: &queueTopics{machine: c.Machine, resolver: c.Resolver},
	}
}

// Queues returns the sqs.Queues of a caller, whose requests go through a client.
func (b *Bridge) Queues(caller access.Caller, client *queue.Queues) sqs.Queues {
	return &callersQueues{Pool: queue.NewPool(client), caller: caller, names: b.names}
}

// callersQueues implements sqs.Queues for a caller. All methods but Names are those of the Pool.
type callersQueues struct {
	*queue.Pool
	caller access.Caller
	names  *queueNames
}

// Names returns the queues that the caller may describe, from this node's metadata.
func (q *callersQueues) Names(context.Context) ([]string, error) { return q.names.of(q.caller), nil }

// Topic implements sqs.Config.Topic.
func (b *Bridge) Topic(_ context.Context, name string) (sqs.Topic, bool) { return b.topics.find(name) }

// lengthWait is how long Length waits for the leaders of a queue.
const lengthWait = 3 * time.Second

// Length implements sqs.Config.Length.
func (b *Bridge) Length(
	ctx context.Context, by access.Caller, name string,
) (ready, inFlight, delayed int64, _ error) {
	image, rights := b.config.Machine.Image(), b.config.Rights(by)
	t := image.Topic(name)
	if t == nil {
		return 0, 0, 0, &queue.NotFoundError{Queue: name}
	}
	options := queuestate.Options{Confirm: queuestate.ConfirmOwn, Rights: rights}
	var q queuestate.Queue
	timers.FollowLeader(ctx, lengthWait, func() bool {
		q = b.config.States.Ask(ctx, image, options, t)[0]
		return !q.Known
	})
	if !q.Known {
		return 0, 0, 0, fmt.Errorf("count the messages of queue %s: %w", name, kerr.LeaderNotAvailable)
	}
	return q.Ready, q.InFlight, q.Delayed, nil
}

// Receiving implements sqs.Config.Receiving. Only a caller who may receive counts as a worker.
func (b *Bridge) Receiving(caller access.Caller, name string, wait time.Duration) {
	t, rights := b.config.Machine.Image().Topic(name), b.config.Rights(caller)
	if t == nil || !rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, name) ||
		!rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, name) {
		return
	}
	b.config.History.Asked(history.Visit{
		Group: name, Topic: t.ID, Client: caller.ClientID, Host: caller.Host, User: bounds.Caller(caller.Principal),
	}, wait)
}

// MayDescribe implements sqs.Config.MayDescribe, where ACLs are enforced. It notes refusals in the audit log.
func (b *Bridge) MayDescribe(caller access.Caller, action, name string) bool {
	rights := b.config.Rights(caller)
	if !rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, name) &&
		b.config.Confirm(context.Background()) == nil { // the ACL may be new
		rights = b.config.Rights(caller)
	}
	if rights.Need(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, name) {
		return true
	}
	b.config.Audit.Refused(caller, action, rights.Refused()[0].String())
	return false
}

// Key implements sqs.Config.Key. Access keys are delegation tokens.
func (b *Bridge) Key(id string) (sqs.Key, bool) {
	token, ok := b.config.Machine.Image().Tokens[id]
	if !ok || token.Expired(time.Now()) {
		return sqs.Key{}, false
	}
	return sqs.Key{Secret: base64.StdEncoding.EncodeToString(token.HMAC), Owner: token.Owner}, true
}
