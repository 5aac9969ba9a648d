package coordinator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
	"balsa/server/metadata"
)

// Config holds the settings of a Host and its access to the rest of the broker.
type Config struct {
	Node  raft.NodeID
	Group group.Config
	Txn   txn.Config
	// Image returns the cluster metadata. The number of shards is that of the partitions of
	// metadata.CoordinatorTopic.
	Image func() *metadata.Image
	// Resolver returns the current values of group configs. If it is nil, the settings in Group are
	// the defaults, and only configs of single groups are dynamic.
	Resolver *metadata.Resolver
	// CommitTimeout is offsets.commit.timeout.ms: a request whose entry is not committed by then is
	// answered with an error that the client retries.
	CommitTimeout time.Duration
	ProducerIDs   ProducerIDs
	// Complete writes the markers of a decided transaction. It calls done when each partition has
	// its marker or was deleted, and retries until then or until ctx ends. ctx ends when this node
	// stops coordinating the shard. Complete must not block, nor call done before it returns. done
	// may be called on any goroutine, and also after ctx has ended.
	Complete func(ctx context.Context, c txn.Completion, done func())
	// Shares reaches the share partitions of share groups. If it is nil, requests about share
	// groups are answered with UNSUPPORTED_VERSION.
	Shares ShareStates
	// CreateTopics answers a CreateTopics request for the internal topics of Kafka Streams
	// applications. If it is nil, requests about streams groups are answered with
	// UNSUPPORTED_VERSION.
	CreateTopics func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// Keeps is group.Environment.Keeps. It may be nil.
	Keeps func(group, topic string) bool
	// ClockAgreed allows transactions and their ids to expire, and MayDelete offsets and groups. Both may be nil.
	ClockAgreed, MayDelete timers.Agreement
	// CorrectTime returns the time of the other nodes if this node's clock is wrong. It may be nil.
	CorrectTime func(now time.Time) time.Time
	// Bounds has the limits on what a shard holds. It may be nil.
	Bounds *bounds.Guard
	Logger *slog.Logger
}

// ProducerIDs is the part of *controller.ProducerIDs that a coordinator uses.
type ProducerIDs interface {
	Take() (id int64, ok bool)
	Await(ctx context.Context)
}

// DefaultCommitTimeout is Kafka's default of offsets.commit.timeout.ms.
const DefaultCommitTimeout = 5 * time.Second

func (c Config) validate() error {
	errs := []error{c.Group.Validate(), c.Txn.Validate()}
	if c.Image == nil || c.ProducerIDs == nil || c.Complete == nil || c.Logger == nil {
		errs = append(errs, errors.New("missing Image, ProducerIDs, Complete or Logger"))
	}
	if c.CommitTimeout <= 0 {
		errs = append(errs, fmt.Errorf("offsets.commit.timeout.ms must be positive, is %v", c.CommitTimeout))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("coordinator config: %w", err)
	}
	return nil
}

// environments returns the settings and callbacks for the leaders of all shards.
func (c Config) environments() environments {
	var expiration, offsetsRetention, idExpiration func() time.Duration
	if c.Resolver != nil {
		expiration = func() time.Duration { return c.Resolver.ProducerIDExpiry(c.Image()) }
		offsetsRetention = func() time.Duration { return c.Resolver.OffsetsRetention(c.Image()) }
		idExpiration = func() time.Duration { return c.Resolver.TransactionalIDExpiry(c.Image()) }
	}
	return environments{
		group: group.Environment{
			Config:  c.Group,
			Topics:  func() group.Topics { return topics{c.Image()} },
			Deleted: func(topic [16]byte) bool { return c.Image().Deleted(topic) },

			ClockAgreed:          c.MayDelete,
			CorrectTime:          c.CorrectTime,
			ProducerIDExpiration: expiration,
			OffsetsRetention:     offsetsRetention,
			IsQueue:              func(topic string) bool { return c.Resolver != nil && c.Resolver.IsQueue(c.Image(), topic) },
			GroupConfig: func(group, name string) (string, bool) {
				if c.Resolver != nil {
					return c.Resolver.GroupValue(c.Image(), group, name), true
				}
				value, ok := c.Image().GroupConfigs(group)[name]
				return value, ok
			},
			Keeps:  c.Keeps,
			Bounds: c.Bounds,
			NewID:  func() string { return uuid.NewV4().String() },
			Logger: c.Logger,
		},
		txn: txn.Environment{
			Config:             c.Txn,
			ProducerID:         c.ProducerIDs.Take,
			TopicName:          func(id [16]byte) (string, bool) { return topicName(c.Image(), id) },
			TransactionVersion: func() int8 { return int8(c.Image().Feature(metadata.FeatureTransaction)) },
			IDExpiration:       idExpiration,
			ClockAgreed:        c.ClockAgreed,
			Bounds:             c.Bounds,
			Logger:             c.Logger,
		},
	}
}

// topicName returns the name under which clients see a partition of a transaction.
func topicName(image *metadata.Image, id metadata.TopicID) (string, bool) {
	t := image.TopicByID(id)
	if t == nil {
		return "", false
	}
	return t.Name, true
}

// topics implements group.Topics with the topic ids that clients know.
type topics struct{ image *metadata.Image }

func (t topics) ByName(name string) (id [16]byte, partitions int32, ok bool) {
	topic := t.image.Topic(name)
	if topic == nil {
		return id, 0, false
	}
	return topic.ClientID(), int32(len(topic.Partitions)), true
}

func (t topics) ByID(id [16]byte) (name string, partitions int32, ok bool) {
	topic := t.image.TopicByClientID(id)
	if topic == nil {
		return "", 0, false
	}
	return topic.Name, int32(len(topic.Partitions)), true
}

func (t topics) Names() iter.Seq[string] { return t.image.TopicNames() }

func (t topics) Version() uint64 { return t.image.Version }
