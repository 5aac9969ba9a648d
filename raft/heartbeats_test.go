package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// pair returns two nodes. Node 1 leads two groups, so each of its frames has a heartbeat.
func pair(t *testing.T) *fleet {
	t.Helper()
	f := newFleet(t, 2, time.Millisecond)
	f.voters = func(int) []NodeID { return f.ids() }
	f.start()
	f.open(0, beatParts)
	f.awaitLeaders(0, beatParts)
	time.Sleep(time.Second)
	return f
}

func TestPeerIsDeadOnlyIfItIsSilent(t *testing.T) {
	silence := Timing{}.withDefaults().silence()
	for name, c := range map[string]struct {
		lost func(lostRequest) bool
		want time.Duration
	}{
		"it is silent": {func(lostRequest) bool { return true }, silence},
		"it is late with heartbeats": {
			func(r lostRequest) bool { return r.Type == link.FrameHeartbeats && len(r.Body) > 0 },
			link.ProbeTimeout + silence,
		},
		"the connection for heartbeats is silent": {
			func(r lostRequest) bool { return r.class == link.ClassControl }, 2 * silence,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := pair(t)
				n := f.nodes[1]
				link, began := n.peer(2).current(), time.Now()
				f.loseRequests(func(r lostRequest) bool { return r.from == 1 && c.lost(r) })
				for ; n.peer(2).current() == link && time.Since(began) < time.Minute; time.Sleep(beatInterval) {
					go func() { _, _ = n.Call(t.Context(), 2, memberService, nil) }()
					if n.Alive(2) && !n.group(0).Leadership().Ready {
						t.Fatalf("the leader has stepped down after %v, while its follower is alive", time.Since(began))
					}
				}
				if took := time.Since(began); (took - c.want).Abs() > time.Second {
					t.Errorf("the link ended after %v, want about %v", took, c.want)
				}
			})
		})
	}
}

// A path with too small packets passes the greeting of each new connection, and no more.
func TestLeaderStepsDownIfNewLinksAnswerNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := pair(t)
		f.loseRequests(func(r lostRequest) bool { return r.from == 1 && r.Type != link.FrameHello })
		time.Sleep(f.nodes[1].timing.Lease + 2*seekInterval)
		if l := f.nodes[1].group(0).Leadership(); l.Ready {
			t.Errorf("it still has %+v", l)
		}
	})
}

// A paused process reads answers long after they were sent. The peer may have died since.
func TestOldAnswerDoesNotReviveAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pair(t).nodes[1]
		p := newPeer(n.Host, 2) // its loops do not run, as in a pause
		c, _, err := p.dial(t.Context(), n.directory.NewExchange(), link.ClassControl, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		h, s := &p.beats, &session{conns: [link.Classes]*link.Conn{link.ClassControl: c}}
		h.noteSign()
		time.AfterFunc(n.timing.silence()+time.Second, c.ReadResponses)

		h.exchange(t.Context(), s, nil)
		if answered := h.lastAnswer.isSet(); !answered || h.alive() {
			t.Errorf("answered: %t, alive: %t; want an answer that proves nothing", answered, h.alive())
		}
		h.exchange(t.Context(), s, nil)
		if !h.alive() {
			t.Error("the peer is not alive after a prompt answer")
		}
	})
}

// Heartbeats have their own connection, so they do not show that appends get lost.
func TestSilentDataConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 2, 0)
		f.start()
		f.open(0, 1)
		f.awaitLeaders(0, 1)
		id := f.leader(0).Leader
		p := f.nodes[id].peer(3 - id)
		silent := p.current()
		f.loseRequests(func(r lostRequest) bool {
			return r.from == id && r.class == link.ClassData && p.current() == silent
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := f.nodes[id].group(0).Propose(batch.KindData, batch.Build([][]byte{[]byte("a")}, 1)).Wait(ctx)
		if err != nil || p.current() == silent {
			t.Errorf("the link is new: %t; %v", p.current() != silent, err)
		}
	})
}
