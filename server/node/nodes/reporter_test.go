package nodes

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/node/peer/messagetest"
)

func TestOutagesSpreadAndEnd(t *testing.T) {
	withThree(t, func(w *world) {
		first, second := w.nodes[1], w.nodes[2]
		version := second.OutagesVersion()
		w.check(second.InService(1, group), "out of service before it is")
		first.takeOut(group)
		time.Sleep(tickInterval)
		w.check(first.OutOfService(1, group) && !second.InService(1, group), "not known after one tick")
		w.check(second.InService(2, group), "the replica of another node is out of service")
		w.check(second.OutagesVersion() == version+1, "the version has not grown by one")
		w.start(1, 0) // with its replica repaired
		time.Sleep(tickInterval / 4)
		w.check(second.InService(1, group), "still out of service after the restart")
	})
}

func TestReportReachesWhoWasAway(t *testing.T) {
	withThree(t, func(w *world) {
		w.Cut(2, 1)
		w.nodes[1].takeOut(group)
		time.Sleep(tickInterval)
		w.Cut(2)
		time.Sleep(tickInterval)
		w.check(w.nodes[2].OutOfService(1, group), "the node that was cut off does not know yet")
		third := w.start(3, 0)
		third.reporter.Exchange(w.t.Context())
		w.check(third.OutOfService(1, group), "the node that has started does not know")
	})
}

// A node's answer and its next call may be read in the wrong order. The later report must win.
func TestLateAnswerChangesNothing(t *testing.T) {
	withThree(t, func(w *world) {
		first, second := w.nodes[1], w.nodes[2]
		second.takeOut(group)
		time.Sleep(tickInterval)
		peer.Handle(second.links.Peers, reportService, func(context.Context, raft.NodeID, Report) (Report, error) {
			answer := second.reporter.reportFor(1, true)
			answer.Brief = false
			second.takeOut()
			time.Sleep(2 * tickInterval)
			return answer, nil
		})
		first.reporter.Exchange(w.t.Context())
		w.check(!first.OutOfService(2, group), "the late answer has replaced the later report")
	})
}

func TestNodesAtRestSendLittle(t *testing.T) {
	inWorld(t, 3, 3, func(w *world) {
		var calls, long atomic.Int64
		w.Observe = func(from, to raft.NodeID, payload, answer []byte) {
			if from == 1 && to == 2 {
				calls.Add(1)
			}
			if len(payload)+len(answer) > 1000 {
				long.Add(1)
			}
		}
		inAMinute := func() int64 {
			time.Sleep(restInterval + tickInterval/2)
			calls.Store(0)
			long.Store(0)
			time.Sleep(time.Minute)
			w.check(long.Load() == 0, "a list was sent again")
			return calls.Load()
		}
		for id := range raft.NodeID(3) {
			w.start(id+1, 0)
		}
		var many []raft.GroupID
		for p := range int32(100) {
			many = append(many, raft.GroupID{Partition: p})
		}
		w.nodes[1].takeOut(many...)
		if n := inAMinute(); n != 6 {
			w.t.Errorf("%d calls in a minute at rest", n)
		}
		w.kill(3)
		time.Sleep(tickInterval)
		if n := inAMinute(); n != 60 {
			w.t.Errorf("%d calls in a minute while a node is down", n)
		}
		w.check(w.nodes[2].OutOfService(1, many[99]), "a brief report has removed the list")
	})
}

func TestNodeThatHangsDelaysNoReport(t *testing.T) {
	withThree(t, func(w *world) {
		hang := func(ctx context.Context, _ raft.NodeID, r Report) (Report, error) {
			<-ctx.Done()
			return r, ctx.Err()
		}
		peer.Handle(w.nodes[3].links.Peers, reportService, hang)
		for _, out := range [][]raft.GroupID{{group}, nil, {group}} {
			w.nodes[1].takeOut(out...)
			time.Sleep(tickInterval)
			w.check(w.nodes[2].OutOfService(1, group) == (out != nil), "the change has waited")
		}
	})
}

func messages() []messagetest.Example {
	out, notLed := map[raft.GroupID]struct{}{group: {}}, map[raft.GroupID]log.Epoch{{Partition: 7}: 9}
	return []messagetest.Example{
		{
			Name: "report",
			Hex: "01" + "100000000000000003" + "010440" + "0468756e670e0a" + "01040000000000000005" + "d00f" +
				"00" + "010100000000000000000000000000000004" + "01000000000000000000000000000000000e12" +
				"000000000000000607",
			Message: &Report{
				version: version{1 << 60, 3}, Stage: Serving, Services: servicesOf([]uint8{2, 128 + 70}),
				Disk:  Disk{Condition: nodestate.Hung, Slowest: 7, Fastest: 5},
				Hears: []heard{{2, 5}}, Clock: 1000, Replicas: Replicas{out, notLed}, Has: version{6, 7},
			},
		},
	}
}

func TestMessages(t *testing.T) {
	messagetest.Golden(t, messages())
	messagetest.Garbage(t, map[wire.Message][]string{
		new(Report): {"", "01", "02100000000000000003", "01100000000000000003010440000000ff"},
	})
}

func TestReportOfALaterReleaseIsRead(t *testing.T) {
	var read Report
	err := peer.Decode(append(peer.Encode(&Report{Clock: 7, WrongClock: true}), "another field"...), &read)
	if err != nil || read.Clock != 7 {
		t.Errorf("read %+v: %v", read, err)
	}
}

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
