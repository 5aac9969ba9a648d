// Package sharegroup has the former names of package queue.
//
// Deprecated: use balsa/protocol/queue.
package sharegroup

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
)

// DetachedPrefix is the former name of queue.DetachedPrefix.
//
// Deprecated: use package queue.
const DetachedPrefix = queue.DetachedPrefix

// The former names of the types of acknowledgements.
//
// Deprecated: use package queue.
const (
	Gap     = queue.Gap
	Accept  = queue.Accept
	Release = queue.Release
	Reject  = queue.Reject
	Renew   = queue.Renew
	Return  = queue.Return
)

// Kind is the former name of queue.Kind.
//
// Deprecated: use package queue.
type Kind = queue.Kind

// Place is the former name of queue.Place.
//
// Deprecated: use package queue.
type Place = queue.Place

// Member is the former name of queue.Member.
//
// Deprecated: use package queue.
type Member = queue.Member

// Message is the former name of queue.Message.
//
// Deprecated: use package queue.
type Message = queue.Message

// Receipt is the former name of queue.Receipt.
//
// Deprecated: use package queue.
type Receipt = queue.Receipt

// State is the former name of queue.State.
//
// Deprecated: use package queue.
type State = queue.State

// States is the former name of queue.States.
//
// Deprecated: use package queue.
type States = queue.States

// The former names of the errors of package queue.
//
// Deprecated: use package queue.
var (
	ErrReceipt     = queue.ErrReceipt
	ErrUnsupported = queue.ErrUnsupported
)

// Config describes a Member.
//
// Deprecated: use queue.MemberConfig.
type Config struct {
	Client   *kgo.Client
	Topic    string
	Group    string
	ID       string        // member id, to continue as the member of a receipt; empty: a new one
	Lock     time.Duration // how long received messages stay locked; 0: as the group is configured
	Patience time.Duration // how long a call retries while no broker answers
}

// New returns a member once it knows the leaders of the topic.
//
// Deprecated: use queue.Queues.Join.
func New(ctx context.Context, c Config) (*Member, error) {
	return queues(c.Client, c.Patience).Join(ctx, queue.MemberConfig{Queue: c.Topic, Group: c.Group, ID: c.ID, Lock: c.Lock})
}

func queues(client *kgo.Client, timeout time.Duration) *queue.Queues {
	q := queue.New(client)
	q.Patience = timeout
	return q
}

// ParseReceipt is the former name of queue.ParseReceipt.
//
// Deprecated: use package queue.
func ParseReceipt(text string) (Receipt, error) { return queue.ParseReceipt(text) }

// Temporary is the former name of queue.Temporary.
//
// Deprecated: use package queue.
func Temporary(err error) bool { return queue.Temporary(err) }

// Supported returns ErrUnsupported if the brokers lack an API that a Member needs.
//
// Deprecated: use queue.Queues.Supported.
func Supported(ctx context.Context, client *kgo.Client) error {
	return queue.New(client).Supported(ctx)
}

// Subscribe makes a group read a topic.
//
// Deprecated: use queue.Queues.Subscribe.
func Subscribe(ctx context.Context, client *kgo.Client, group, topic string, timeout time.Duration) error {
	return queues(client, timeout).Subscribe(ctx, group, topic)
}

// Describe returns the states of groups. A group that does not exist has none.
//
// Deprecated: use queue.Queues.Describe.
func Describe(ctx context.Context, client *kgo.Client, groups ...string) (map[string]States, error) {
	return queue.New(client).Describe(ctx, groups...)
}

// DescribeDecided is Describe for one group, with State.Decided.
//
// Deprecated: use queue.Queues.DescribeDecided.
func DescribeDecided(ctx context.Context, client *kgo.Client, group string) (States, error) {
	return queue.New(client).DescribeDecided(ctx, group)
}
