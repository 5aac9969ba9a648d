package raft

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"balsa/internal/wire"
	"balsa/log/vfs"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

// snapshots stops all nodes, copies their disks, and starts them again.
func (c *rosterCluster) snapshots() (images []testDisk) {
	time.Sleep(3 * directory.StampInterval)
	c.down(c.nodes...)
	for _, n := range c.nodes {
		image := testDisk{n.fs.(*vfs.Mem).Kill(), c.t.TempDir()}
		if err := os.CopyFS(image.dir, os.DirFS(n.dir)); err != nil {
			c.t.Fatal(err)
		}
		images = append(images, image)
	}
	c.up(c.nodes...)
	return images
}

// work writes for some stamps, and returns the values.
func (c *rosterCluster) work(prefix string, stamps int) (values []string) {
	for i := range stamps {
		values = append(values, c.write(prefix+string(rune('a'+i)), 1)...)
		time.Sleep(2 * directory.StampInterval)
	}
	return values
}

// revert restarts a node on another disk, and gives its peers time to judge it. It returns the previous disk.
func (c *rosterCluster) revert(n *testNode, d testDisk) testDisk {
	before := c.swap(n, d)
	c.up(n)
	time.Sleep(3 * directory.StampInterval)
	return before
}

func (c *rosterCluster) wantRefusal(n *testNode, want error) {
	c.t.Helper()
	if err := n.host.Refusal(); !errors.Is(err, want) {
		c.t.Fatalf("node %d has the refusal %v, want %v", n.id, err, want)
	}
}

func TestRefusalEndsWhenAllNodesAreReverted(t *testing.T) {
	for name, replaces := range map[string]bool{"plain": false, "after a replacement": true} {
		t.Run(name, func(t *testing.T) {
			withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
				want := c.write("a", 3)
				images := c.snapshots()
				if c.work("undone", 2); replaces {
					c.replace(c.nodes[1])
				}
				c.revert(c.nodes[0], images[0])
				c.wantRefusal(c.nodes[0], ErrForgot)
				c.revert(c.nodes[1], images[1])
				if got := c.nodes[2].host.RefusedPeers(); !slices.Equal(got, []NodeID{1, 2}) {
					t.Errorf("the last node knows that %v are refused", got)
				}
				c.revert(c.nodes[2], images[2])
				c.same(append(want, c.write("b", 3)...))
			})
		})
	}
}

func TestRevertOfAMajorityIsUndone(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		images := c.snapshots()
		want := c.work("a", 2)
		latest := []testDisk{c.revert(c.nodes[0], images[0]), c.revert(c.nodes[1], images[1])}
		for i, d := range latest {
			c.revert(c.nodes[i], d)
		}
		c.same(append(want, c.write("b", 3)...))
	})
}

// The older directory and the lagging node would elect a leader without the latest entries.
func TestRefusalOutlastsItsWitness(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		behind, witness, n := c.nodes[0], c.nodes[1], c.nodes[2]
		images := c.snapshots()
		c.down(witness, n)
		c.swap(behind, images[0])
		c.up(witness, n)
		c.work("a", 2)
		c.revert(n, images[2])
		c.down(witness)
		c.up(behind)
		time.Sleep(4 * refusalNews)
		if c.wantRefusal(n, ErrForgot); behind.group.leads() || n.group.leads() {
			t.Error("a leader without the acknowledged entries is elected")
		}
		c.join(witness) // an empty disk takes no objection back
		time.Sleep(10 * quick.Heartbeat)
		c.wantRefusal(n, ErrForgot)
	})
}

// drill recovers the cluster from the image of node 1, as `balsa cluster recover 2 3` does. It replaces node 2,
// counts far, and restarts. It returns the disks of these two, and leaves all nodes stopped on their own disks.
func (c *rosterCluster) drill(image testDisk) (copies []testDisk) {
	survivor, replacement := c.nodes[0], c.nodes[1]
	c.down(c.nodes...)
	own := c.swap(survivor, image)
	c.up(survivor)
	const term = 4096
	except := map[NodeID]uint64{1: survivor.host.Directory().ID, 2: 0, 3: 0}
	m := c.metadata[survivor]
	err := errors.Join(survivor.host.ShutOut("", except, term, 0), m.Force(c.t.Context(), m.Standing(), term, nil),
		survivor.group.Force(c.t.Context(), survivor.group.Standing(), term, nil))
	if err != nil {
		c.t.Fatal(err)
	}
	second := c.join(replacement)
	eventually(c.t, "the replacement is admitted", func() bool {
		c.reconcile(m.Group)
		return !replacement.host.Directory().Joining
	})
	c.work("drill", 15)
	return []testDisk{c.swap(survivor, own), c.swap(replacement, second)}
}

func TestDrillOnACopyLeavesProductionAlone(t *testing.T) {
	for i, name := range []string{"the survivor", "a node that has joined it"} {
		t.Run(name, func(t *testing.T) {
			withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
				images := c.snapshots()
				want := c.work("a", 2)
				n, copied := c.nodes[i], c.drill(images[0])[i]
				c.up(c.nodes...)
				original := c.revert(n, copied)
				for _, other := range c.nodes {
					if other != n {
						c.wantRefusal(other, nil)
					}
				}
				c.revert(n, original)
				c.same(append(want, c.write("b", 3)...))
			})
		})
	}
}

// The lost nodes are a majority, and know no later stamp of the survivor.
func TestLostNodesThatReturnStayOut(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		c.work("a", 2)
		c.down(c.nodes...)
		survivor := c.drill(c.swap(c.nodes[0], testDisk{}))[0]
		c.swap(c.nodes[0], survivor)
		c.up(c.nodes...)
		time.Sleep(3 * directory.StampInterval)
		c.wantRefusal(c.nodes[0], nil)
		c.down(c.nodes[0])
		time.Sleep(10 * quick.Heartbeat)
		for _, n := range c.nodes[1:] {
			if c.wantRefusal(n, ErrReplaced); n.group.leads() || c.metadata[n].leads() {
				t.Errorf("the lost node %d leads", n.id)
			}
		}
	})
}

// A stranger calls once with a roster that has given this node up, as a drilled copy of a stopped node does.
func TestObjectionOfAStrangerEndsWithIt(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		want := c.write("a", 3)
		caller := testConn(c.dialSilently(t))
		if _, err := caller.Greet(link.Hello{From: 4, To: 1, Incarnation: 77, Mark: link.MarkCall}); err != nil {
			t.Fatal(err)
		}
		theirs := &directory.Roster{
			ID: 5, State: directory.Member, Joined: directory.Entries{{Node: 1}: {Term: 9, ID: directory.LostID}},
		}
		// The answer is the refusal.
		_, _ = caller.RoundTrip(link.FrameRoster, wire.Append(nil, &directory.RosterFrame{Roster: theirs}))
		if d := c.nodes[0].host.Directory(); !d.Lost || d.Objector != 4 {
			t.Fatalf("%+v", d)
		}
		eventually(t, "the refusal ends", func() bool { return c.nodes[0].host.Refusal() == nil })
		c.same(append(want, c.write("b", 3)...))
	})
}
