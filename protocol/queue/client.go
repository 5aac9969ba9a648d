package queue

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

// Client sends requests to a cluster. *kgo.Client implements it. So does *gateway.Client, which
// serves the front ends in a broker's process without a connection.
type Client[B kmsg.Requestor] interface {
	// Request has the right brokers answer a request.
	kmsg.Requestor
	// Broker returns the broker with this id.
	Broker(id int) B
}

// NearClient is a Client in the process of a broker.
type NearClient interface {
	// Node returns the id of that broker. Requests to it need no connection.
	Node() int32
	// Leaders describes a topic by that broker's metadata, without a request. ok is false unless the
	// caller may describe the topic, and each partition has a leader. A Metadata request then says why.
	Leaders(topic string) (_ queueing.Leaders, ok bool)
}

// Queues manages the queues of a cluster, and the messages in them. Its methods are safe for
// concurrent use.
type Queues struct {
	// Patience is how long a call retries while a partition has no leader, or no broker answers. It
	// should be longer than an election takes. Set it before the first call; 0 means
	// DefaultPatience.
	Patience time.Duration
	// Compression is the codec of the batches that Send makes. Set it before the first call.
	Compression batch.Codec

	client kmsg.Requestor
	broker func(id int32) kmsg.Requestor // Client.Broker
	near   int32                         // the broker in this process, or -1
	local  NearClient                    // nil: there is no such broker
	cursor atomic.Uint32                 // chooses the partition of the next messages without a key

	// decoding bounds the fetches that decompress at once. More would only take more memory.
	decoding chan struct{}

	rotations rotations
	sends     rounds[string, *sendCall] // by queue
	acks      rounds[ackKey, *ackCall]

	mu        sync.Mutex
	producers []*producer // those that no round uses; guarded by mu
}

// DefaultPatience is that of Queues.
const DefaultPatience = 30 * time.Second

// New returns the queues of the cluster that a client is connected to.
func New[B kmsg.Requestor](client Client[B]) *Queues {
	q := &Queues{client: client, broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) }, near: -1}
	q.decoding = make(chan struct{}, runtime.GOMAXPROCS(0))
	if c, ok := any(client).(NearClient); ok {
		q.near, q.local = c.Node(), c
	}
	return q
}

func (q *Queues) timeout() time.Duration {
	if q.Patience > 0 {
		return q.Patience
	}
	return DefaultPatience
}

// askCoordinators repeats requests about groups while their coordinators fail over.
func (q *Queues) askCoordinators(ctx context.Context, groups []string, ask func() error) error {
	return kafkaerr.RetryCoordinator(ctx, q.client, q.timeout(), groups, ask)
}

// request sends a request whose response has the type R. If only some brokers answer, there is a
// response together with an error.
func request[R kmsg.Response](ctx context.Context, to kmsg.Requestor, req kmsg.Request) (R, error) {
	if err := checkStrings(req); err != nil {
		var none R
		return none, err
	}
	answer, err := to.Request(ctx, req)
	resp, ok := answer.(R)
	if err == nil && !ok {
		err = fmt.Errorf("%s is answered with a %T", kmsg.NameForKey(req.Key()), answer)
	}
	return resp, err
}

// Supported returns ErrUnsupported if the brokers lack an API that queues need.
func (q *Queues) Supported(ctx context.Context) error {
	resp, err := request[*kmsg.ApiVersionsResponse](ctx, q.client, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return fmt.Errorf("ask what the brokers serve: %w", err)
	}
	needed := map[int16]bool{
		int16(kmsg.ShareGroupHeartbeat): true, int16(kmsg.ShareFetch): true, int16(kmsg.ShareAcknowledge): true,
	}
	for _, key := range resp.ApiKeys {
		delete(needed, key.ApiKey)
	}
	if len(needed) > 0 {
		return ErrUnsupported
	}
	return nil
}
