package raft

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/vfs"
)

// loner is a replica without a network. The test speaks for the other nodes.
type loner struct {
	*testNode
	disk *vfs.Fault
}

// newLoner returns a replica whose log has the uncommitted entries 1 to 5 of term 3.
func newLoner(t *testing.T) loner {
	t.Helper()
	c, faults := newBubbleCluster(t, 3, everyAppend, Timing{})
	t.Cleanup(c.stop)
	c.nodes[0].stop()
	c.nodes[1].stop()
	n := loner{c.nodes[2], faults[2]}
	var entries []*hraft.Log
	for i := range uint64(5) {
		entries = append(entries, &hraft.Log{Index: i + 1, Term: 3, Type: hraft.LogNoop})
	}
	if !n.accepts(&hraft.AppendEntriesRequest{Term: 3, Entries: entries}) {
		t.Fatal("the first entries are refused")
	}
	return n
}

func (n loner) ask(rpc hraft.RPC) (any, error) {
	return (&inbound{host: n.host}).deliver(context.Background(), n.c.id, rpc)
}

func (n loner) accepts(req *hraft.AppendEntriesRequest) bool {
	req.RPCHeader = rpcHeader(1)
	resp, err := n.ask(hraft.RPC{Command: req})
	return err == nil && resp.(*hraft.AppendEntriesResponse).Success
}

// reset sends the position after an entry of term 8.
func (n loner) reset(index uint64) error {
	p := position{
		index: log.Index(index), machineIndex: log.Index(index), term: 8,
		config: voterConfiguration(n.c.voters()), configIndex: 1, machine: n.machine.Snapshot(),
	}
	body := p.encode()
	_, err := n.ask(hraft.RPC{Reader: bytes.NewReader(body), Command: &hraft.InstallSnapshotRequest{
		RPCHeader: rpcHeader(1), SnapshotVersion: hraft.SnapshotVersionMax, Term: 8, Size: int64(len(body)),
		LastLogIndex: index, LastLogTerm: 8, Configuration: hraft.EncodeConfiguration(p.config), ConfigurationIndex: 1,
	}})
	return err
}

// votesFor reports whether the replica votes for a candidate with the given last entry.
func (n loner) votesFor(index, term uint64) bool {
	resp, err := n.ask(hraft.RPC{Command: &hraft.RequestVoteRequest{
		RPCHeader: rpcHeader(2), Term: n.group.raft.CurrentTerm() + 1, LastLogIndex: index, LastLogTerm: term,
		LeadershipTransfer: true,
	}})
	return err == nil && resp.(*hraft.RequestVoteResponse).Granted
}

// The position may be before the old last entry, at it, or after it.
func TestLastEntryAfterAReset(t *testing.T) {
	for _, index := range []uint64{4, 5, 6} {
		t.Run(fmt.Sprint(index), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLoner(t)
				if err := n.reset(index); err != nil {
					t.Fatal(err)
				}
				if last := n.group.raft.LastIndex(); last != index {
					t.Errorf("as a leader it would continue after entry %d", last)
				}
				if !n.accepts(&hraft.AppendEntriesRequest{Term: 8, PrevLogEntry: index, PrevLogTerm: 8}) {
					t.Error("it refuses to continue after the position")
				}
				if n.votesFor(9, 7) || !n.votesFor(index, 8) {
					t.Error("its votes do not follow from its log")
				}
			})
		})
	}
}

// A later leader may have the entries that were removed here. The replica must not confirm them.
func TestLastEntryAfterAFailedReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLoner(t)
		n.disk.Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace))
		replacement := []*hraft.Log{{Index: 3, Term: 4, Type: hraft.LogNoop}}
		if n.accepts(&hraft.AppendEntriesRequest{Term: 4, PrevLogEntry: 2, PrevLogTerm: 3, Entries: replacement}) {
			t.Fatal("a full disk takes an entry")
		}
		n.disk.SetRule(nil)
		if last := n.group.raft.LastIndex(); last != 2 {
			t.Errorf("as a leader it would continue after entry %d", last)
		}
		if n.accepts(&hraft.AppendEntriesRequest{Term: 5, PrevLogEntry: 5, PrevLogTerm: 3, LeaderCommitIndex: 5}) {
			t.Errorf("it confirms removed entries, and has applied %d", n.group.raft.AppliedIndex())
		}
		if n.votesFor(1, 3) || !n.votesFor(2, 3) {
			t.Error("its votes do not follow from its log")
		}
	})
}
