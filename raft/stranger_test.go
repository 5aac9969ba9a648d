package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"math"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/wire"
)

// connect returns a connection to node 1 of the cluster, which says that it comes from node 2.
func (c *testCluster) connect(t *testing.T) *conn {
	t.Helper()
	nc := c.dialSilently(t)
	stranger := newConn(nc, &buffers{})
	if _, err := stranger.greet(hello{from: 2, to: 1, class: classControl, incarnation: 1}); err != nil {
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
		ask := func(typ frameType, body []byte) error {
			t.Helper()
			if err := stranger.write(typ, 1, body, nil); err != nil {
				t.Fatal(err)
			}
			_, err := stranger.answer(typ)
			return err
		}
		highest := highestTerm(time.Now())
		for _, term := range []uint64{math.MaxUint64, math.MaxInt64, math.MaxInt32, highest + 1000} {
			v := vote{group: c.id, term: term, lastIndex: 1 << 40, lastTerm: 1}
			if err := ask(frameVote, wire.Append(nil, &v)); err == nil || !strings.Contains(err.Error(), "implausible term") {
				t.Errorf("a vote in term %d: %v", term, err)
			}
			header := appendHeader{group: c.id, term: term, batches: true}
			if err := ask(frameAppend, wire.Append(nil, &header)); err == nil || !strings.Contains(err.Error(), "implausible term") {
				t.Errorf("an append in term %d: %v", term, err)
			}
			_ = ask(frameHeartbeats, binary.BigEndian.AppendUint64(c.id.appendTo(nil), term))
		}
		for _, n := range c.nodes {
			if epoch := n.group.Leadership().Epoch; epoch > 1000 {
				t.Errorf("node %d adopted term %d", n.id, epoch)
			}
		}
		if err := ask(frameVote, wire.Append(nil, &vote{group: c.id, term: highest, lastIndex: 1 << 40, lastTerm: highest})); err != nil {
			t.Errorf("the highest plausible term: %v", err)
		}
		time.Sleep(10 * time.Second)
		want = append(want, c.write("after", 3)...)
		c.same(want)
	})
}

// What a caller begins, it must finish.
func TestUnfinishedFramesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		long := make([]byte, frameHeaderLen)
		putFrameHeader(long, frameAppend, 1, 64<<20)
		for name, test := range map[string]struct {
			named bool
			sent  []byte
			ends  time.Duration // 0: it does not
		}{
			"nothing at all":             {ends: greetTimeout},
			"half a hello":               {sent: []byte{0, 0, 0}, ends: greetTimeout},
			"an idle peer":               {named: true},
			"half a header":              {named: true, sent: long[:5], ends: frameTimeout},
			"a long frame without bytes": {named: true, sent: long, ends: frameTimeout + 1024*time.Second},
		} {
			var nc net.Conn
			if test.named {
				nc = c.connect(t).nc
			} else {
				nc = c.dialSilently(t)
			}
			began := time.Now()
			if _, err := nc.Write(test.sent); err != nil {
				t.Fatal(err)
			}
			_ = nc.SetReadDeadline(began.Add(time.Hour))
			_, err := nc.Read(make([]byte, 1))
			took := time.Since(began)
			if ended := took < time.Hour; ended != (test.ends > 0) || ended && (took < test.ends-time.Second || took > test.ends+time.Second) {
				t.Errorf("%s: ended after %v (%v), want %v", name, took, err, test.ends)
			}
			nc.Close()
		}
	})
}

// Callers that say nothing must not keep a node away.
func TestSilentCallersMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		began := time.Now()
		for range 3 * maxNewcomers {
			c.dialSilently(t)
		}
		h := c.nodes[0].host
		synctest.Wait()
		h.newcomers.mu.Lock()
		unnamed, total := len(h.newcomers.unnamed), h.newcomers.total
		h.newcomers.mu.Unlock()
		if unnamed > maxNewcomersPerAddress || total > maxNewcomersPerAddress {
			t.Errorf("%d connections without a name, %d in all", unnamed, total)
		}
		c.connect(t)
		if took := time.Since(began); took > time.Second {
			t.Errorf("a node had to wait %v", took)
		}
		time.Sleep(greetTimeout + time.Second)
		h.newcomers.mu.Lock()
		defer h.newcomers.mu.Unlock()
		if len(h.newcomers.unnamed) != 0 || h.newcomers.total != 1 {
			t.Errorf("%d connections without a name, %d in all; want only that of the node", len(h.newcomers.unnamed), h.newcomers.total)
		}
	})
}

func TestLongHelloTakesNoMemory(t *testing.T) {
	b := encodeFrame(frameHello, 0, nil)
	binary.BigEndian.PutUint32(b, firstRead)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := readFrame(bytes.NewReader(b), &buffers{}, maxHello); !errors.Is(err, errFrame) {
		t.Errorf("read %v", err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 64<<10 {
		t.Errorf("allocated %d bytes", got)
	}
}

func TestComplaintsAreLimited(t *testing.T) {
	var logged bytes.Buffer
	c := &Host{logger: slog.New(slog.NewTextHandler(&logged, nil))}
	now := time.Unix(1e9, 0)
	for i := range 100 {
		for port := range 3 {
			err := &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{Port: port}, Err: errors.New("reset")}
			c.warnConn(now.Add(time.Duration(i)*time.Second), "ended", "host", err)
		}
		c.warnConn(now, "ended", "other", errors.New("reset"))
	}
	if lines := strings.Count(logged.String(), "\n"); lines != 3 || !strings.Contains(logged.String(), "times=180") {
		t.Errorf("%d lines:\n%s", lines, logged.String())
	}
	for i := range 10 * throttle.MaxProblems {
		c.warnConn(now, "ended", "host", errors.New(strings.Repeat("x", i)))
	}
	if lines := strings.Count(logged.String(), "\n"); lines > 3+throttle.MaxProblems {
		t.Errorf("%d problems were logged", lines)
	}
}
