package raft

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"balsa/internal/wire"
	"balsa/log/vfs"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

// rosterCluster is a cluster in a bubble whose nodes also have a metadata group.
type rosterCluster struct {
	*testCluster
	metadata map[*testNode]*Metadata // of the running nodes
}

func withRosterCluster(t *testing.T, size int, test func(*testing.T, *rosterCluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := newStoppedBubbleCluster(t, size, everyAppend, quick)
		c := &rosterCluster{nodes, map[*testNode]*Metadata{}}
		for _, n := range c.nodes {
			n.fs = vfs.NewMem() // which can be copied
		}
		defer c.down(c.nodes...)
		c.up(c.nodes...)
		c.controller()
		test(t, c)
	})
}

// up starts nodes. They are cut off until their replicas are open.
func (c *rosterCluster) up(nodes ...*testNode) {
	for _, n := range nodes {
		c.pipes.isolate(n.id, true)
		n.startHost()
		c.open(n, c.voters())
		c.pipes.isolate(n.id, false)
	}
}

func (c *rosterCluster) open(n *testNode, founders []NodeID) {
	m, err := n.host.OpenMetadata(n.dir, founders, &recorder{})
	if err != nil {
		c.t.Fatal(err)
	}
	c.metadata[n] = m
	m.CampaignIfLeaderless()
	n.open()
}

func (c *rosterCluster) down(nodes ...*testNode) {
	for _, n := range nodes {
		if m := c.metadata[n]; m != nil {
			if err := m.Close(); err != nil {
				c.t.Error(err)
			}
		}
		delete(c.metadata, n)
		n.stop()
	}
}

func (c *rosterCluster) controller() (leader *Metadata) {
	eventually(c.t, "the metadata has a leader", func() bool {
		for _, leader = range c.metadata {
			if leader.Leadership().Ready {
				return true
			}
		}
		return false
	})
	return leader
}

// testDisk is the data of a node.
type testDisk struct {
	fs  vfs.FS
	dir string
}

// swap stops a node and gives it another disk. It returns the previous disk.
func (c *rosterCluster) swap(n *testNode, d testDisk) (before testDisk) {
	c.down(n)
	before, n.fs, n.dir = testDisk{n.fs, n.dir}, d.fs, d.dir
	return before
}

// join restarts a node as a joiner on an empty disk, and returns the old disk.
func (c *rosterCluster) join(n *testNode) testDisk {
	old := c.swap(n, testDisk{vfs.NewMem(), c.t.TempDir()})
	n.startHost()
	if err := n.host.Leave(c.id); err != nil {
		c.t.Fatal(err)
	}
	c.open(n, nil)
	return old
}

// reconcile lets a leader take one step towards the founders' membership.
func (c *rosterCluster) reconcile(leader *Group) Reconciled {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	r, _ := leader.Reconcile(ctx, Target{Voters: c.voters()}) // the callers try again
	return r
}

// replace is join, and returns when the node votes in both groups.
func (c *rosterCluster) replace(n *testNode) testDisk {
	old := c.join(n)
	eventually(c.t, "the new directory votes", func() bool {
		m, g := c.metadata[n], n.group
		done := !m.Joining() && !g.Joining()
		c.reconcile(c.controller().Group)
		c.reconcile(c.leader().group)
		return done && m.Votes() && g.Votes()
	})
	return old
}

func isReplaced(n *testNode) bool { return errors.Is(n.host.Refusal(), ErrReplaced) }

func TestReplacedDirectoryMakesNoMajority(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		behind, other, n := c.nodes[0], c.nodes[1], c.nodes[2]
		want := c.write("a", 3)
		founder, joiner := c.replace(n), c.replace(n)
		c.same(want)
		c.down(behind)
		want = append(want, c.write("b", 3)...)
		c.down(other)
		for _, old := range []testDisk{founder, joiner} {
			current := c.swap(n, old)
			c.up(behind, n)
			time.Sleep(10 * quick.Heartbeat)
			if behind.group.leads() || n.group.leads() || !isReplaced(n) {
				t.Fatalf("leader: %d; the old machine knows: %t", behind.group.Leadership().Leader, isReplaced(n))
			}
			c.down(behind)
			c.swap(n, current)
		}
		c.up(behind, n)
		c.same(want)
	})
}

func TestNodeThatMissedAReplacementLearnsOfItFromAnyPeer(t *testing.T) {
	withRosterCluster(t, 5, func(t *testing.T, c *rosterCluster) {
		absent, witness, n := c.nodes[0], c.nodes[1], c.nodes[2]
		c.same(c.write("a", 3))
		c.down(absent)
		old := c.replace(n)
		c.down(c.nodes...)
		c.swap(n, old)
		c.up(absent, n)
		eventually(t, "the two connect", func() bool { return absent.host.Alive(n.id) && n.host.Alive(absent.id) })
		c.up(witness)
		time.Sleep(10 * quick.Heartbeat)
		for _, m := range []*testNode{absent, witness, n} {
			if m.group.leads() || c.metadata[m].leads() {
				t.Errorf("node %d was elected with the vote of the replaced directory", m.id)
			}
		}
		if absent.host.Alive(n.id) || n.host.Alive(absent.id) || !isReplaced(n) {
			t.Error("the replaced directory keeps a link, or does not know")
		}
	})
}

// Without a majority, the old disk may be the only way to get one.
func TestOnlyTheMetadataGroupReplacesADirectory(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		n, want := c.nodes[2], c.write("a", 3)
		old := c.join(n)
		eventually(t, "the partition waits for the metadata group", func() bool {
			return strings.Contains(c.reconcile(c.leader().group).Waiting, errDirectoryJoins.Error())
		})
		select {
		case <-n.host.Admitted():
			t.Error("the new directory counts as admitted")
		default:
		}
		c.swap(n, old)
		c.up(n)
		c.drive(1, 2, 3)
		c.down(c.nodes[0])
		c.same(append(want, c.write("b", 3)...))
	})
}

func TestEntriesWaitUntilTheRosterIsStored(t *testing.T) {
	withRosterCluster(t, 2, func(t *testing.T, c *rosterCluster) {
		c.same(c.write("a", 1))
		time.Sleep(time.Second)
		synctest.Wait()
		leader, follower := c.leader(), c.follower()
		follower.host.stable.BeforeCommit.Store(new(func(*bbolt.DB) error {
			time.Sleep(3 * quick.Lease)
			return nil
		}))
		news := directory.Entry{Index: 5, ID: 6}
		if err := leader.host.directory.Merge(directory.Entries{{Node: 7}: news}); err != nil {
			t.Fatal(err)
		}
		if err := proposeWithin(leader.group, time.Minute); err != nil {
			t.Fatalf("the slow fsync has cost the leadership: %v", err)
		}
		if follower.host.directory.Roster().Joined[directory.Node{Node: 7}] != news {
			t.Error("the follower has acknowledged an entry before it stored the roster")
		}
	})
}

// A copy of the cluster may have replaced nodes that are alive in the original.
func TestRosterOfACopyIsIgnored(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		time.Sleep(time.Second)
		caller := testConn(c.dialSilently(t))
		if _, err := caller.Greet(link.Hello{From: 2, To: 1, Incarnation: 77, Mark: link.MarkCall}); err != nil {
			t.Fatal(err)
		}
		copied := *c.nodes[1].host.directory.Roster()
		copied.Joined = directory.Entries{{Node: 1}: {Index: 5, ID: 6}}
		_, err := caller.RoundTrip(link.FrameRoster, wire.Append(nil, &directory.RosterFrame{Roster: &copied}))
		if err == nil || !strings.Contains(err.Error(), "another process") || isReplaced(c.nodes[0]) {
			t.Errorf("answer: %v; node 1 counts as replaced: %t", err, isReplaced(c.nodes[0]))
		}
	})
}

func TestEntriesOfAnotherClusterReplaceNobody(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		foreign := directory.Entries{
			{Cluster: "other", Node: 1}: {Index: 5, ID: 6}, {Cluster: "other", Node: 2}: {Index: 7, ID: 8},
		}
		if err := c.nodes[2].host.directory.Merge(foreign); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.down(c.nodes...)
		c.up(c.nodes...)
		c.same(c.write("a", 3))
	})
}
