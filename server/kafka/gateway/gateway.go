// Package gateway answers Kafka requests of front ends that run in the broker's process, such as an
// HTTP endpoint. A front end on any broker serves everything: the gateway sends a request on to the
// brokers that lead its partitions, or that coordinate its groups, and joins their answers.
//
// Every request carries its caller. The broker that answers it checks the caller's rights and
// quotas, as it does for a client that connects to it. A broker answers a request that was sent on
// to it by itself, so a request makes at most one hop.
package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/bytepool"
	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/kafka/facts"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// Config holds what a Gateway uses.
type Config struct {
	Node  raft.NodeID
	Local Local // answers what this broker leads
	Peers *peer.Peers
	// Trusted says that other brokers may name the caller of a request. Where ACLs are enforced,
	// they must have proved that they belong to the cluster: otherwise anybody who reaches the peer
	// port could act as a super user.
	Trusted bool
	Image   func() *metadata.Image
	// Leader returns the leader of a partition as far as this broker knows.
	Leader func(topic metadata.TopicID, partition int32) raft.Leadership
	Alive  func(raft.NodeID) bool
	// Shard returns the partition of metadata.CoordinatorTopic that a group or transactional id
	// belongs to; -1 if it is unknown.
	Shard func(key string) int32
}

// Local answers requests at this broker. It is implemented by handler.Dispatcher.
type Local interface {
	Do(ctx context.Context, caller access.Caller, req kmsg.Request) (kmsg.Response, error)
	DoEncoded(ctx context.Context, caller access.Caller, key, version int16, body []byte) ([]byte, error)
	// Versions returns the versions of an API that are served; ok is false if there are none.
	Versions(key int16) (lowest, highest int16, ok bool)
	Leaders(caller access.Caller, topic string) (_ queueing.Leaders, ok bool)
}

// Gateway answers the requests of front ends. Safe for concurrent use.
type Gateway struct {
	config Config
	apis   map[kmsg.Key]facts.API
	bodies bytepool.Growing // of the requests to other brokers
}

// New returns a Gateway, and lets the other brokers send requests to this one.
func New(c Config) *Gateway {
	g := &Gateway{config: c, apis: handler.Facts()}
	peer.Handle(c.Peers, requestsService, g.serve)
	return g
}

// ErrStarting means that a broker does not answer the front ends of other brokers yet, because it is
// still starting. The gateway first waits a few seconds. The request has had no effect.
var ErrStarting = errors.New("it is still starting: try again")

// ErrUntrusted means that a broker answers no requests on behalf of users, because it enforces ACLs
// and the other brokers do not prove who they are.
var ErrUntrusted = errors.New("it answers requests on behalf of users only if peer-tls is required on every broker")

// Client returns a client for the requests of one caller.
func (g *Gateway) Client(caller access.Caller) *Client { return &Client{gateway: g, caller: caller} }

// Client sends requests on behalf of a caller. It implements kmsg.Requestor. Safe for concurrent
// use.
type Client struct {
	gateway *Gateway
	caller  access.Caller

	mu         sync.Mutex
	mutedUntil time.Time // the caller has exceeded a quota
}

// Request answers a request, whichever brokers it concerns. The gateway chooses the version. If a
// leader or coordinator has moved, the gateway follows it for a few seconds; then the response has
// the error. A caller that has exceeded a quota waits before its next request.
//
// Requests that concern a particular broker, such as DescribeLogDirs, are answered by this one. Use
// Broker for others. That includes ShareFetch and ShareAcknowledge, because a share session belongs to
// one broker.
func (c *Client) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if err := c.prepare(ctx, req); err != nil {
		return nil, err
	}
	resp, err := c.route(ctx, req)
	c.obey(resp)
	return resp, err
}

var _ queue.NearClient = (*Client)(nil)

// Node returns the id of the broker in this process.
func (c *Client) Node() int32 { return int32(c.gateway.config.Node) }

// Leaders describes a topic by the metadata of the broker in this process.
func (c *Client) Leaders(topic string) (_ queueing.Leaders, ok bool) {
	return c.gateway.config.Local.Leaders(c.caller, topic)
}

// Broker returns the broker with this id.
func (c *Client) Broker(id int) *Broker { return &Broker{client: c, node: raft.NodeID(id)} }

// Broker is one broker of the cluster. It implements kmsg.Requestor.
type Broker struct {
	client *Client
	node   raft.NodeID
}

// Request has the broker answer a request, without looking for another one after an error.
func (b *Broker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if err := b.client.prepare(ctx, req); err != nil {
		return nil, err
	}
	resp, err := b.client.gateway.ask(ctx, b.client.caller, b.node, req)
	b.client.obey(resp)
	return resp, err
}

// prepare waits as long as the caller must pause, and sets the request's version.
func (c *Client) prepare(ctx context.Context, req kmsg.Request) error {
	_, highest, ok := c.gateway.config.Local.Versions(req.Key())
	if !ok {
		return fmt.Errorf("%s is not served", kmsg.NameForKey(req.Key()))
	}
	req.SetVersion(min(highest, lastVersion(req)))
	if req.Key() == kmsg.ShareAcknowledge.Int16() {
		return nil // the locks of its messages would end meanwhile, and they would be delivered again
	}
	c.mu.Lock()
	wait := time.Until(c.mutedUntil)
	c.mu.Unlock()
	if wait > 0 && !timers.Sleep(ctx, wait) {
		return ctx.Err()
	}
	return nil
}

// obey notes how long the caller must pause. A broker would not read from its connection.
func (c *Client) obey(resp kmsg.Response) {
	t, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return
	}
	if millis, _ := t.Throttle(); millis > 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
		if end := time.Now().Add(time.Duration(millis) * time.Millisecond); end.After(c.mutedUntil) {
			c.mutedUntil = end
		}
	}
}
