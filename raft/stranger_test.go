package raft

import (
	"encoding/binary"
	"math"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

func testConn(nc net.Conn) *link.Conn { return link.NewConn(nc, &bytepool.Pool{}, decodeError) }

// connect returns a connection to node 1 of the cluster, which says that it comes from node 2.
func (c *testCluster) connect(t *testing.T) *link.Conn {
	t.Helper()
	nc := c.dialSilently(t)
	stranger := testConn(nc)
	if _, err := stranger.Greet(link.Hello{From: 2, To: 1, Incarnation: link.Anonymous}); err != nil {
		t.Fatal(err)
	}
	return stranger
}

func (c *testCluster) dialSilently(t *testing.T) net.Conn {
	t.Helper()
	nc, err := c.pipes.dial(t.Context(), 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	return nc
}

// One message with a huge term must not end all elections of a group, and a message with the
// highest plausible term does no lasting harm either.
func TestForgedTerms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		want := c.write("before", 3)
		stranger := c.connect(t)
		ask := func(typ link.Type, body []byte) error {
			t.Helper()
			_, err := stranger.RoundTrip(typ, body)
			return err
		}
		highest := highestTerm(time.Now())
		for _, term := range []uint64{math.MaxUint64, math.MaxInt64, math.MaxInt32, highest + 1000} {
			v := vote{group: c.id, term: term, lastIndex: 1 << 40, lastTerm: 1}
			err := ask(link.FrameVote, wire.Append(nil, &v))
			if err == nil || !strings.Contains(err.Error(), "implausible term") {
				t.Errorf("a vote in term %d: %v", term, err)
			}
			header := appendHeader{group: c.id, term: term, batches: true}
			err = ask(link.FrameAppend, wire.Append(nil, &header))
			if err == nil || !strings.Contains(err.Error(), "implausible term") {
				t.Errorf("an append in term %d: %v", term, err)
			}
			_ = ask(link.FrameHeartbeats, binary.BigEndian.AppendUint64(c.id.appendTo(nil), term))
		}
		for _, n := range c.nodes {
			if epoch := n.group.Leadership().Epoch; epoch > 1000 {
				t.Errorf("node %d adopted term %d", n.id, epoch)
			}
		}
		v := vote{group: c.id, term: highest, lastIndex: 1 << 40, lastTerm: highest}
		if err := ask(link.FrameVote, wire.Append(nil, &v)); err != nil {
			t.Errorf("the highest plausible term: %v", err)
		}
		time.Sleep(10 * time.Second)
		want = append(want, c.write("after", 3)...)
		c.same(want)
	})
}
