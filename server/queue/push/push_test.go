package push

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/node/peer"
)

// moment is longer than a few calls take, and shorter than a tick. Time passes only in the bubble.
const moment = 100 * time.Millisecond

func TestPush(t *testing.T) {
	for name, test := range map[string]func(*world){
		"turns and priorities":            (*world).turnsAndPriorities,
		"equal blocks":                    (*world).equalBlocks,
		"idle consumers":                  (*world).idleConsumers,
		"a refusal is no delivery":        (*world).refusal,
		"locks last as long as a lease":   (*world).longHold,
		"a lease at the next leader":      (*world).leaseAtTheNextLeader,
		"a hung node":                     (*world).hungNode,
		"a killed node":                   (*world).killedNode,
		"a successor of a hung node":      (*world).successorOfHungNode,
		"a successor of an idle consumer": (*world).successorOfIdleConsumer,
		"a successor of a live node":      (*world).successorOfLiveNode,
		"a takeover at the next leader":   (*world).takeoverAtTheNextLeader,
		"a consumer that was replaced":    (*world).replacedConsumer,
		"rights and quotas":               (*world).rightsAndQuotas,
		"an abandoned message":            (*world).abandoned,
		"closing":                         (*world).closing,
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(newWorld(t)) }) })
	}
}

func (w *world) turnsAndPriorities() {
	a, b, first := w.consume(1, 9, Profile{}), w.consume(2, 9, Profile{}), w.consume(3, 2, Profile{Priority: 1})
	w.produce(7)
	time.Sleep(moment)
	first.want("0/1", "1/1")
	a.want("2/1", "4/1", "6/1")
	b.want("3/1", "5/1")
}

func (w *world) equalBlocks() {
	const messages = 3000
	clients := []*client{
		w.consume(2, messages, Profile{}), w.consume(2, messages, Profile{}), w.consume(3, messages, Profile{}),
	}
	w.produce(messages)
	time.Sleep(time.Second)
	for _, c := range clients {
		if c.Lock(); len(c.got) < messages/3-1 {
			w.Errorf("one of three consumers has got %d of %d messages", len(c.got), messages)
		}
		c.Unlock()
	}
	w.change(func() {
		if n := w.calls[peer.Push]; n > 2*busyRate {
			w.Errorf("%d messages took %d pushes", messages, n)
		}
	})
}

func (w *world) idleConsumers() {
	for range 100 {
		w.consume(2, 1, Profile{})
	}
	w.change(func() { clear(w.calls) })
	time.Sleep(time.Minute)
	w.change(func() {
		if len(w.calls) != 1 || w.calls[peer.Lease] > len(w.nodes)*int(time.Minute/tickInterval) {
			w.Errorf("calls by service: %v, want only the renewals of one lease at each node", w.calls)
		}
	})
}

func (w *world) refusal() {
	c := w.consume(2, 5, Profile{})
	c.setPrefetch(1)
	w.produce(2)
	w.produce(2)
	time.Sleep(moment)
	c.want("0/1")
	c.setPrefetch(5)
	time.Sleep(moment)
	c.want("1/1", "2/1", "3/1")
}

func (w *world) longHold() {
	holder, other := w.consume(2, 1, Profile{}), w.consume(3, 1, Profile{})
	w.produce(1)
	for range 3 {
		time.Sleep(lockTime)
		w.elect()
	}
	holder.want("0/1")
	other.want()
	holder.acceptAll()
}

// Node 3 leads nothing, and may take the partition over at any moment.
func (w *world) leaseAtTheNextLeader() {
	c := w.consume(2, 1, Profile{})
	for range 3 * LeaseTime / tickInterval {
		if w.nodes[3].hasEnded(group, c.session.member) {
			w.Fatal("the lease has ended")
		}
		since := time.Now()
		time.Sleep(2 * tickInterval)
		if _, doubtful := w.nodes[3].leaseOf(c.session.member, since); doubtful {
			w.Fatal("the lease is not renewed")
		}
	}
}

// holdAndCutOff returns a consumer on node 2 that holds the first message, and is cut off.
func (w *world) holdAndCutOff() *client {
	holder := w.consume(2, 1, Profile{})
	w.produce(1)
	time.Sleep(moment)
	w.cutOff(2)
	return holder
}

func (w *world) hungNode() {
	holder, other := w.holdAndCutOff(), w.consume(3, 1, Profile{})
	time.Sleep(LeaseTime - time.Second)
	other.want()
	time.Sleep(2 * time.Second)
	other.want("0/2")
	w.cutOff(0)
	time.Sleep(time.Second)
	if holder.Lock(); !slices.Equal(holder.lost, holder.held) {
		w.Errorf("the node has learnt that it lost %v, and holds %v", holder.lost, holder.held)
	}
	holder.Unlock()
}

func (w *world) killedNode() {
	w.holdAndCutOff()
	w.change(func() { w.refuses[2] = true })
	w.elect()
	other := w.consume(3, 1, Profile{})
	time.Sleep(deadLeaseTime + 2*tickInterval)
	other.want("0/2")
}

func (w *world) successorOfHungNode() {
	w.holdAndCutOff()
	w.produce(1)
	time.Sleep(moment)
	successor := w.consume(3, 5, Profile{Successor: true})
	time.Sleep(LeaseTime + time.Second)
	successor.want("0/2", "1/1")
}

func (w *world) successorOfIdleConsumer() {
	w.consume(2, 5, Profile{})
	w.cutOff(2)
	time.Sleep(moment)
	successor := w.consume(3, 5, Profile{Successor: true})
	w.produce(3)
	time.Sleep(LeaseTime + time.Second)
	successor.want("0/2", "1/2", "2/2")
}

func (w *world) successorOfLiveNode() {
	w.holdAndCutOff()
	w.produce(1)
	time.Sleep(moment)
	successor := w.consume(3, 5, Profile{Successor: true})
	w.cutOff(0)
	time.Sleep(time.Second)
	successor.want("1/1")
}

// The displaced consumer keeps its lease, but finds the next leader later than its successor does.
func (w *world) takeoverAtTheNextLeader() {
	displaced := w.consume(2, 1, Profile{Successor: true})
	w.produce(2)
	time.Sleep(time.Second)
	displaced.want("0/1")
	displaced.setPrefetch(0)
	successor := w.consume(3, 5, Profile{Successor: true, Priority: 1})
	w.change(func() {
		w.loses = func(from, _ raft.NodeID, service uint8) (_, _ bool) {
			return from == 2 && service == peer.Credit, false
		}
	})
	w.elect()
	time.Sleep(2 * time.Second)
	w.cutOff(0)
	time.Sleep(time.Second)
	successor.want()
	displaced.acceptAll()
	time.Sleep(time.Second)
	successor.want("1/1")
}

// The controller has given the turn to a consumer on node 3, and node 2 does not know that yet.
func (w *world) replacedConsumer() {
	active := &routing.Consumer{
		Queue: routing.Name{VHost: "/", Name: group}, ID: routing.Holder{Process: routing.Process{Node: 3}, Number: 1},
	}
	w.image.Routing = w.image.Routing.Apply(routing.Change{Entry: active})
	replaced, successor := w.consume(2, 5, Profile{Successor: true}), w.consume(3, 5, Profile{Successor: true})
	time.Sleep(time.Second)
	w.produce(2)
	time.Sleep(time.Second)
	replaced.want()
	successor.want("0/1", "1/1")
}

func (w *world) rightsAndQuotas() {
	c := w.consume(2, 5, Profile{})
	w.change(func() { w.denied = true })
	w.produce(1)
	time.Sleep(time.Second)
	c.want()
	if c.Lock(); !errors.Is(c.err, kerr.GroupAuthorizationFailed) {
		w.Errorf("the consumer has got the error %v", c.err)
	}
	c.Unlock()
	w.change(func() { w.denied, w.quotaFrom = false, time.Now().Add(5*time.Second) })
	time.Sleep(4 * time.Second)
	c.want()
	time.Sleep(time.Second + moment)
	c.want("0/1")
}

func (w *world) abandoned() {
	c := w.consume(2, 1, Profile{})
	w.produce(1)
	time.Sleep(moment)
	c.Lock()
	c.session.Abandon(c.held[0])
	c.held = nil
	c.Unlock()
	time.Sleep(moment)
	c.want("0/1", "0/2")
}

func (w *world) closing() {
	c := w.consume(2, 5, Profile{})
	w.produce(1)
	time.Sleep(moment)
	w.produce(1) // it is on its way
	c.Lock()
	c.session.Close()
	c.Unlock()
	other := w.consume(3, 5, Profile{})
	time.Sleep(2 * lockTime)
	c.want("0/1")
	other.want("1/1")
	c.acceptAll()
	other.acceptAll()
	other.Lock()
	other.session.Close()
	other.Unlock()
	time.Sleep(2 * LeaseTime)
	for id, n := range w.nodes {
		if n.inUse() || len(n.allPushers()) > 0 {
			w.Errorf("node %d still has a session, a lease or a pusher", id)
		}
	}
}

// While leases last, lost calls and new terms must neither repeat a message nor count a delivery.
func TestLostCallsRepeatNothing(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			w, steps, faults := newWorld(t), rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
			var clients []*client
			for id := range raft.NodeID(4) {
				clients = append(clients, w.consume(1+id%3, 3, Profile{}))
			}
			w.change(func() {
				w.loses = func(_, _ raft.NodeID, _ uint8) (_, _ bool) {
					return faults.IntN(8) == 0, faults.IntN(8) == 0
				}
			})
			for range 300 {
				switch c := clients[steps.IntN(len(clients))]; steps.IntN(20) {
				case 0:
					w.elect()
				case 1, 2, 3:
					c.setPrefetch(steps.IntN(20))
				case 4, 5, 6, 7, 8, 9:
					w.produce(1 + steps.IntN(10))
				default:
					c.acceptAll()
				}
				time.Sleep(time.Duration(steps.IntN(30)) * time.Millisecond)
			}
			w.cutOff(0)
			clients[1].setPrefetch(1 << 20)
			time.Sleep(5 * time.Second)
			var got, want []string
			for _, c := range clients {
				c.Lock()
				got = append(got, c.got...)
				c.Unlock()
			}
			for offset := range w.plog.NextOffset() {
				want = append(want, fmt.Sprint(offset, "/1"))
			}
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				t.Errorf("seed %d: %d messages were delivered as %v", seed, len(want), got)
			}
		})
	}
}
