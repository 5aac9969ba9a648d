package distance

import (
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestOneWay(t *testing.T) {
	const roundTrip, half = 20 * time.Millisecond, 10 * time.Millisecond
	for _, c := range []struct {
		far, from, to int32
		want          time.Duration
	}{
		{0, 1, 2, half},
		{0, 2, 2, 0},
		{0, unknown, 2, half},
		{3, 1, 2, 0},
		{3, 1, 3, half},
		{3, 3, 1, half},
		{3, 3, 3, 0},
	} {
		if got := (Layout{roundTrip, c.far}).oneWay(c.from, c.to); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// The second byte does not wait for the first, and the third does not overtake them.
func TestBytesTravelTogetherAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, sender := io.Pipe()
		receiver, out := io.Pipe()
		begin, delays := time.Now(), []time.Duration{10 * time.Second, 10 * time.Second, 0}
		go copyLate(out, in, func() (d time.Duration) {
			d, delays = delays[0], delays[1:]
			return d
		})
		for i := range byte(3) {
			sender.Write([]byte{i})
			time.Sleep(time.Second)
		}
		sender.Close()
		b := make([]byte, 1)
		for i, want := range []time.Duration{10 * time.Second, 11 * time.Second, 11 * time.Second} {
			if _, err := receiver.Read(b); err != nil || int(b[0]) != i || time.Since(begin) != want {
				t.Errorf("got %v, %v after %v, want %d after %v", b, err, time.Since(begin), i, want)
			}
		}
		if _, err := receiver.Read(b); err != io.EOF {
			t.Errorf("got %v, want the end", err)
		}
	})
}

type pid int

func (p pid) PID() int { return int(p) }

// This process is node 1, and calls node 2. Node 1 is the far one, so the delay needs the caller.
func TestProxyDelaysAFarCaller(t *testing.T) {
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer echo.Close()
	go func() {
		if conn, err := echo.Accept(); err == nil {
			io.Copy(conn, conn)
			conn.Close()
		}
	}()
	n := New()
	defer n.Close()
	n.nodes[1] = pid(os.Getpid())
	address, err := n.Proxy(2, pid(0), echo.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	const roundTrip = 10 * time.Millisecond
	n.Set(Layout{RoundTrip: roundTrip, Far: 1})
	b := []byte{7}
	times, err := Time(t.Context(), 0, 3, func() error {
		conn.Write(b)
		_, err := conn.Read(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := times.Verify(roundTrip); err != nil {
		t.Error(err)
	}
	n.Close()
	if _, err := conn.Read(b); err == nil {
		t.Error("the connection outlives the network")
	}
}

func TestInodeOf(t *testing.T) {
	const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:61A8 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 11 1
   1: 0100007F:9C40 0100007F:61A8 06 00000000:00000000 03:00000000 00000000     0        0 0 3
   2: 0100007F:9C40 0100007F:61A8 01 00000000:00000000 00:00000000 00000000     0        0 12 1
`
	if open, absent := inodeOf(table, 40000, 25000), inodeOf(table, 40000, 25001); open != "12" || absent != "" {
		t.Errorf("got %q and %q, want 12 and none", open, absent)
	}
}

func TestOneQuickWriteFailsTheVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := []time.Duration{30 * time.Second, 19 * time.Second, 25 * time.Second}
		times, err := Time(t.Context(), time.Second, len(takes), func() error {
			time.Sleep(takes[0])
			takes = takes[1:]
			return nil
		})
		if err != nil || times.Median() != 25*time.Second {
			t.Fatalf("got %v, %v", times, err)
		}
		if times.Verify(19*time.Second) != nil || times.Verify(20*time.Second) == nil {
			t.Errorf("%v must pass with a round trip of 19s, and fail with 20s", times)
		}
	})
}
