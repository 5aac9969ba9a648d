package raft

import (
	"bytes"
	"errors"
	"testing"
)

func TestALargePositionTravelsInParts(t *testing.T) {
	conf := everyAppend
	conf.SegmentBytes = 4096
	c := newTestCluster(t, 3, conf)
	c.write("a", 1)
	var behind *testNode
	for _, n := range c.nodes {
		if n.host.large.from, n.host.large.partBytes = 10, 7; n != c.leader() {
			behind = n
		}
	}
	behind.stop()
	c.write("b", 200)
	c.trimAll()
	behind.start()
	leader := c.leader()
	eventually(t, "the follower caught up", func() bool { return behind.plog.LastIndex() == leader.plog.LastIndex() })
	if behind.plog.FirstIndex() <= 1 {
		t.Error("the follower got no position")
	}
}

func TestPartsOfDifferentPositionsAreRefused(t *testing.T) {
	limits := newLargePositions()
	c := partCollector{limits: limits}
	collect := func(parts ...string) error {
		at := 0
		for _, p := range parts {
			if err := c.add(&positionPart{at: uint64(at), bytes: []byte(p)}); err != nil {
				return err
			}
			at += len(p)
		}
		r := snapshotRequest{snapshot: positionSum([]byte("abcd"))}
		if err := c.complete(&r); err != nil || !bytes.Equal(r.snapshot, []byte("abcd")) {
			return errors.Join(err, errors.New("not the position"))
		}
		return nil
	}
	if err := collect("ab", "xy"); !errors.Is(err, errParts) {
		t.Errorf("with a part of another position: %v", err)
	}
	if err := c.add(&positionPart{at: 2, bytes: []byte("cd")}); !errors.Is(err, errParts) {
		t.Errorf("without the first part: %v", err)
	}
	if err := collect("ab", "cd"); err != nil || limits.collected != 0 {
		t.Errorf("%v, and %d bytes still count", err, limits.collected)
	}
	limits.collected = maxPosition - 3
	if err := collect("ab", "cd"); err == nil {
		t.Error("the node's limit does not hold")
	}
	c.drop()
}
