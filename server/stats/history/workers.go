package history

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// Coordinators know neither detached members nor clients of SQS, so workers are counted where
// their requests arrive. A worker is one of these:
//
//   - a member with a share session;
//   - a detached member that holds a message;
//   - a client id and host that has asked for messages lately, and has no such member. So a loop of
//     commands is one worker, and so are the clients of SQS on one host.

const (
	// linger is how long a client counts as a worker after its last request.
	linger = 30 * time.Second
	// maxClientID is the length at which client ids are cut, in bytes.
	maxClientID = 64
)

// Visit is a worker at a topic.
type Visit struct {
	Group        string
	Topic        metadata.TopicID
	Member       string // empty for a client of SQS
	Client, Host string
	User         string // for whom it counts in the limits
}

// identity tells workers apart.
type identity struct{ member, client, host string }

type workerKey struct {
	key
	identity
}

func (v Visit) identity() identity {
	if len(v.Client) > maxClientID {
		v.Client = strings.ToValidUTF8(v.Client[:maxClientID], "") + "…"
	}
	return identity{v.Member, v.Client, strings.TrimPrefix(v.Host, "/")}
}

func (v Visit) key() workerKey { return workerKey{key{v.Topic, digestOf(v.Group)}, v.identity()} }

// Asked notes that a client asks for messages, and may wait for them. n may be nil.
func (n *Node) Asked(v Visit, wait time.Duration) {
	v.Member = ""
	n.Holds(v, wait+linger)
}

// Holds notes that a worker has locked a message. n may be nil.
func (n *Node) Holds(v Visit, lock time.Duration) {
	if n != nil {
		n.recent.set(v.key(), v.User, time.Now(), lock)
	}
}

// Acknowledged notes that a worker has acknowledged or released a message. n may be nil.
func (n *Node) Acknowledged(v Visit) {
	if n != nil {
		n.recent.delete(v.key())
	}
}

// Holders returns the client id and host of the detached members of a group that hold messages, by
// member id. n may be nil.
func (n *Node) Holders(group string) map[string]Visit {
	if n == nil {
		return nil
	}
	holders, id := map[string]Visit{}, digestOf(group)
	n.recent.each(func(k workerKey, _ time.Time) {
		if k.group == id && k.member != "" {
			holders[k.member] = Visit{Client: k.client, Host: k.host}
		}
	})
	return holders
}

// sighting is a worker of a subject on one node.
type sighting struct {
	identity

	subject int32
	idle    int64 // seconds
}

var errUntrusted = errors.New("with ACLs, a node tells its clients only to peers that use TLS")

func (n *Node) serveWorkers(_ context.Context, _ raft.NodeID, q workersRequest) (sightings, error) {
	if !n.config.Trusted {
		return nil, errUntrusted
	}
	return n.localWorkers(q.Subjects), nil
}

// localWorkers returns the workers that this node knows. If subjects overlap, a worker counts for
// the last of them, so that a request cannot multiply the size of the answer.
func (n *Node) localWorkers(subjects []queueing.Subject) (found sightings) {
	image, groups, ids, wanted := n.config.Image(), map[string]bool{}, map[string]digest{}, map[key]int32{}
	for i, s := range subjects {
		for _, k := range keysOf(image, s) {
			groups[s.Group], ids[s.Group], wanted[k] = true, k.group, int32(i)
		}
	}
	for _, v := range n.config.Sessions(groups) {
		if i, ok := wanted[key{v.Topic, ids[v.Group]}]; ok {
			found = append(found, sighting{v.identity(), i, 0})
		}
	}
	n.recent.each(func(k workerKey, seen time.Time) {
		if i, ok := wanted[k.key]; ok {
			found = append(found, sighting{k.identity, i, max(1, int64(time.Since(seen).Seconds()))})
		}
	})
	return found
}

// addWorkers asks all nodes for the workers. If a living node does not tell, or if the cluster has
// no controller, their number is unknown.
func (n *Node) addWorkers(ctx context.Context, q queueing.ActivityRequest, results []queueing.Activity) {
	found, complete := n.localWorkers(q.Subjects), n.config.Controller() != raft.NoNode
	add := func(_ raft.NodeID, theirs sightings, err error) {
		found, complete = append(found, theirs...), complete && err == nil
	}
	peer.CallEach(ctx, n.config.Peers, n.others(), workersService, workersRequest{q}, add)
	bySubject := map[int32][]sighting{}
	for _, s := range found {
		bySubject[s.subject] = append(bySubject[s.subject], s)
	}
	for i, s := range q.Subjects {
		workers := distinctWorkers(bySubject[int32(i)])
		results[i].List = workers[:min(len(workers), queueing.MaxWorkers)]
		if complete && len(keysOf(n.config.Image(), s)) > 0 {
			results[i].Workers = int64(len(workers))
		}
	}
}

// distinctWorkers returns each worker once, ordered by client id and host.
func distinctWorkers(all []sighting) (workers []queueing.Worker) {
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.client, b.client), cmp.Compare(a.host, b.host),
			cmp.Compare(b.member, a.member), cmp.Compare(a.idle, b.idle)) // those without a member come last
	})
	for i, s := range all {
		sameClient := i > 0 && all[i-1].client == s.client && all[i-1].host == s.host
		if !sameClient || s.member != "" && s.member != all[i-1].member {
			workers = append(workers, queueing.Worker{Client: s.client, Host: s.host, IdleSeconds: s.idle})
		}
	}
	return workers
}
