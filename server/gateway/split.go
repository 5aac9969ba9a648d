package gateway

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/follow"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/group"
	"balsa/server/txn"
)

// patience is how long a request follows leaders and coordinators that move. An election takes about
// a second.
const patience = 10 * time.Second

// place says which broker answers for an element; NoNode if none does now.
type place func(element) raft.NodeID

// split has the right brokers answer the parts of a request, and joins their responses. Elements
// that have moved to another broker are asked for again until patience ends.
func (c *Client) split(ctx context.Context, req kmsg.Request, e elements, at place, patience time.Duration) (last kmsg.Response, err error) {
	var joined, final kmsg.Response // the final elements of the attempts before the last, and of the last
	follow.Leader(ctx, patience, func() bool {
		if final != nil {
			joined = e.join(joined, final)
		}
		if last, err = c.askParts(ctx, req, e, at); err != nil {
			return false
		}
		again := map[element]bool{}
		final, _ = selected(e, last, func(of element) bool {
			if moved(of.code) {
				again[c.identity(of)] = true
			}
			return !moved(of.code)
		})
		if len(again) > 0 {
			req, _ = selected(e, req, func(of element) bool { return again[c.identity(of)] })
		}
		return len(again) > 0
	})
	if err != nil {
		return nil, err
	}
	return e.join(joined, last), nil
}

// identity returns what an element of a request and that of its response have in common.
func (c *Client) identity(of element) element {
	of.code = 0
	img := c.gateway.config.Image()
	if t := img.TopicByClientID(of.topicID); t != nil {
		of.name = t.Name
	}
	of.topicID = [16]byte{}
	return of
}

// askParts asks each broker for its elements once, all at the same time.
func (c *Client) askParts(ctx context.Context, req kmsg.Request, e elements, at place) (joined kmsg.Response, err error) {
	var places []raft.NodeID // of the elements in their order; leaders may move meanwhile
	selected(e, req, func(of element) bool { places = append(places, c.place(at, of)); return true })
	nodes := slices.Compact(slices.Sorted(slices.Values(places)))
	if len(nodes) == 0 {
		return c.gateway.ask(ctx, c.caller, c.gateway.config.Node, req)
	}
	return c.askAll(ctx, nodes, e, func(node raft.NodeID) kmsg.Request {
		if len(nodes) == 1 {
			return req
		}
		next := 0
		part, _ := selected(e, req, func(element) bool { next++; return places[next-1] == node })
		return part
	})
}

// place returns the broker for an element, or NoNode if that does not answer.
func (c *Client) place(at place, of element) raft.NodeID {
	node := at(of)
	if node != raft.NoNode && !c.gateway.config.Alive(node) {
		return raft.NoNode
	}
	return node
}

// askOne has one broker answer. If there is none now, or if the connection to it breaks, the
// response has an error.
func (c *Client) askOne(ctx context.Context, node raft.NodeID, req kmsg.Request) (kmsg.Response, error) {
	if node == raft.NoNode {
		return unavailable(req, false), nil
	}
	resp, err := c.gateway.ask(ctx, c.caller, node, req)
	if errors.Is(err, raft.ErrUnreachable) {
		return unavailable(req, true), nil
	}
	return resp, err
}

// unavailable answers a request in place of a broker that is not there. If it was sent, it may have
// been carried out. Then the response has an error that only the caller can decide to ignore.
func unavailable(req kmsg.Request, sent bool) kmsg.Response {
	repeat := !sent || harmless(req)
	if routes[kmsg.Key(req.Key())].leaders {
		if repeat {
			return refused(req, kerr.LeaderNotAvailable)
		}
		return refused(req, kerr.NetworkException)
	}
	code := kerr.CoordinatorNotAvailable
	if !repeat {
		code = kerr.NetworkException
	}
	return coordinatorError(req, code)
}

// coordinatorError answers a request to a coordinator with an error.
func coordinatorError(req kmsg.Request, err *kerr.Error) kmsg.Response {
	if resp := group.ErrorResponse(req, err); resp != nil {
		return resp
	}
	if resp := txn.ErrorResponse(req, err); resp != nil {
		return resp
	}
	return refused(req, err) // AddPartitionsToTxn
}

// harmless says whether a request may be carried out twice.
func harmless(req kmsg.Request) bool {
	switch kmsg.Key(req.Key()) {
	case kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeProducers, kmsg.DeleteRecords,
		kmsg.Heartbeat, kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.StreamsGroupDescribe,
		kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.DescribeTransactions, kmsg.ListGroups, kmsg.ListTransactions:
		return true
	}
	return false
}

// askCoordinator has the coordinator of a group or transactional id answer.
func (c *Client) askCoordinator(ctx context.Context, req kmsg.Request, key string) (resp kmsg.Response, err error) {
	at := func(element) raft.NodeID { return c.gateway.coordinator(key) }
	follow.Leader(ctx, patience, func() bool {
		resp, err = c.askOne(ctx, c.place(at, element{}), req)
		return err == nil && moved(firstCode(resp))
	})
	return resp, err
}

// firstCode returns the error of a response, or that of its first partition. A coordinator that has
// moved sets all of them.
func firstCode(resp kmsg.Response) int16 {
	v := reflect.ValueOf(resp).Elem()
	if code := codeOf(v); code != 0 {
		return code
	}
	topics := v.FieldByName("Topics")
	if !topics.IsValid() || topics.Len() == 0 {
		return 0
	}
	if list := topics.Index(0).FieldByName("Partitions"); list.IsValid() && list.Len() > 0 {
		return codeOf(list.Index(0))
	}
	return 0
}

// askEverybody joins the lists of all brokers. A shard that moves meanwhile is asked for again.
func (c *Client) askEverybody(ctx context.Context, req kmsg.Request, e elements) (joined kmsg.Response, err error) {
	follow.Leader(ctx, patience, func() bool {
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
		joined, err = c.askAll(ctx, nodes, e, func(raft.NodeID) kmsg.Request { return req })
		return err == nil && (moved(firstCode(joined)) || c.leaderless())
	})
	return joined, err
}

// leaderless says whether a coordinator shard has no leader now, so that its groups would be
// missing in a list.
func (c *Client) leaderless() bool {
	shards := c.gateway.config.Image().Topics[cluster.CoordinatorTopic]
	if shards == nil {
		return false
	}
	for i := range shards.Partitions {
		l := c.gateway.config.Leader(cluster.CoordinatorTopic, int32(i)).Leader
		if l == raft.NoNode || !c.gateway.config.Alive(l) {
			return true
		}
	}
	return false
}

// askAll asks brokers at the same time, each for its part, and joins their responses.
func (c *Client) askAll(ctx context.Context, nodes []raft.NodeID, e elements, part func(raft.NodeID) kmsg.Request) (joined kmsg.Response, err error) {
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
			joined = e.join(joined, resp)
		})
	}
	wg.Wait()
	return joined, err
}
