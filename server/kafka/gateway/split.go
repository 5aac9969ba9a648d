package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/parts"
	"balsa/raft"
	"balsa/server/kafka/facts"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// followTimeout is how long a request follows leaders and coordinators that move. An election takes
// about a second.
const followTimeout = 10 * time.Second

// place says which broker answers for a part; NoNode if none does now.
type place func(parts.Part) raft.NodeID

// split has the right brokers answer the parts of a request, and joins their responses. Parts
// that have moved to another broker are asked for again until the timeout.
func (c *Client) split(
	ctx context.Context, req kmsg.Request, at place, timeout time.Duration,
) (last kmsg.Response, err error) {
	var joined, final kmsg.Response // the final parts of the attempts before the last, and of the last
	timers.FollowLeader(ctx, timeout, func() bool {
		if final != nil {
			joined = parts.Join(joined, final)
		}
		if last, err = c.askParts(ctx, req, at); err != nil {
			return false
		}
		again := map[parts.Part]bool{}
		final = parts.Select(last, func(of parts.Part) bool {
			if moved(of.Code) {
				again[c.identity(of)] = true
			}
			return !moved(of.Code)
		})
		if len(again) > 0 {
			req = parts.Select(req, func(of parts.Part) bool { return again[c.identity(of)] })
		}
		return len(again) > 0
	})
	if err != nil {
		return nil, err
	}
	return parts.Join(joined, last), nil
}

// identity returns a key that is equal for a part of a request and for its answer.
func (c *Client) identity(of parts.Part) parts.Part {
	of.Code = 0
	img := c.gateway.config.Image()
	if t := img.TopicByClientID(of.TopicID); t != nil {
		of.Name = t.Name
	}
	of.TopicID = [16]byte{}
	return of
}

// askParts asks each broker for its parts once, all at the same time.
func (c *Client) askParts(ctx context.Context, req kmsg.Request, at place) (joined kmsg.Response, err error) {
	var targets []raft.NodeID // of the parts in their order; leaders may move meanwhile
	parts.Each(req, func(of parts.Part) { targets = append(targets, c.place(at, of)) })
	nodes := slices.Compact(slices.Sorted(slices.Values(targets)))
	if len(nodes) == 0 {
		return c.gateway.ask(ctx, c.caller, c.gateway.config.Node, req)
	}
	return c.askAll(ctx, nodes, func(node raft.NodeID) kmsg.Request {
		if len(nodes) == 1 {
			return req
		}
		next := 0
		return parts.Select(req, func(parts.Part) bool { next++; return targets[next-1] == node })
	})
}

// place returns the broker for a part, or NoNode if that does not answer.
func (c *Client) place(at place, of parts.Part) raft.NodeID {
	node := at(of)
	if node != raft.NoNode && !c.gateway.config.Alive(node) {
		return raft.NoNode
	}
	return node
}

// askOne has one broker answer. If there is none now, if its metadata is too old, or if the
// connection to it breaks, the response has an error.
func (c *Client) askOne(ctx context.Context, node raft.NodeID, req kmsg.Request) (kmsg.Response, error) {
	if node == raft.NoNode {
		return c.gateway.unavailable(req, false), nil
	}
	resp, err := c.gateway.ask(ctx, c.caller, node, req)
	if errors.Is(err, peer.ErrNotKnown) {
		return c.gateway.unavailable(req, false), nil
	}
	if errors.Is(err, raft.ErrUnreachable) {
		return c.gateway.unavailable(req, true), nil
	}
	return resp, err
}

// unavailable answers a request in place of a broker that is not there. If it was sent, it may have
// been carried out. Then the response has an error that only the caller can decide to ignore.
func (g *Gateway) unavailable(req kmsg.Request, sent bool) kmsg.Response {
	switch api := g.apis[kmsg.Key(req.Key())]; {
	case sent && !api.Is.Has(facts.Repeatable):
		return parts.Refuse(req, kerr.NetworkException)
	case api.At == facts.Leaders:
		return parts.Refuse(req, kerr.LeaderNotAvailable)
	}
	return parts.Refuse(req, kerr.CoordinatorNotAvailable)
}

// askCoordinator has the coordinator of a group or transactional id answer.
func (c *Client) askCoordinator(ctx context.Context, req kmsg.Request, key string) (resp kmsg.Response, err error) {
	at := func(parts.Part) raft.NodeID { return c.gateway.coordinator(key) }
	timers.FollowLeader(ctx, followTimeout, func() bool {
		resp, err = c.askOne(ctx, c.place(at, parts.Part{}), req)
		return err == nil && moved(parts.FirstCode(resp))
	})
	return resp, err
}

// askEverybody joins the lists of all brokers. A shard that moves meanwhile is asked for again. If
// one stays out of reach, the list is incomplete, and comes with an error.
func (c *Client) askEverybody(ctx context.Context, req kmsg.Request) (joined kmsg.Response, err error) {
	timers.FollowLeader(ctx, followTimeout, func() bool {
		var nodes []raft.NodeID
		for _, b := range c.gateway.config.Image().SortedBrokers() {
			if c.gateway.config.Alive(b.ID) {
				nodes = append(nodes, b.ID)
			}
		}
		if len(nodes) == 0 {
			joined, err = nil, fmt.Errorf("%s: no broker answers", kmsg.NameForKey(req.Key()))
			return false
		}
		joined, err = c.askAll(ctx, nodes, func(raft.NodeID) kmsg.Request { return req })
		return err == nil && (moved(parts.FirstCode(joined)) || c.leaderless())
	})
	if err == nil && c.leaderless() {
		return joined, kerr.CoordinatorNotAvailable
	}
	return joined, err
}

// leaderless says whether a coordinator shard has no leader now, so that its groups would be
// missing in a list.
func (c *Client) leaderless() bool {
	shards := c.gateway.config.Image().TopicByID(metadata.CoordinatorTopic)
	if shards == nil {
		return false
	}
	for i := range shards.Partitions {
		l := c.gateway.config.Leader(metadata.CoordinatorTopic, int32(i)).Leader
		if l == raft.NoNode || !c.gateway.config.Alive(l) {
			return true
		}
	}
	return false
}

// askAll asks brokers at the same time, each for its part, and joins their responses.
func (c *Client) askAll(ctx context.Context, nodes []raft.NodeID, part func(raft.NodeID) kmsg.Request) (joined kmsg.Response, err error) {
	var mu sync.Mutex // guards joined and err
	var wg sync.WaitGroup
	for _, node := range nodes {
		wg.Go(func() {
			resp, failed := c.askOne(ctx, node, part(node))
			mu.Lock()
			defer mu.Unlock()
			if failed != nil {
				err = errors.Join(err, failed)
				return
			}
			joined = parts.Join(joined, resp)
		})
	}
	wg.Wait()
	return joined, err
}
