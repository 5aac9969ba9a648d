package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
)

// The ports of tests are apart from those of the scripts, and below those of outgoing connections.
const lowPort, highPort = 20_000, 29_000

// reserved has the ports that this process has handed out. It takes them in a row, which leaves
// room for long rows.
var reserved = struct {
	sync.Mutex
	next  int
	marks []net.PacketConn
}{next: lowPort + rand.IntN(highPort-lowPort)}

// FreePorts returns n ports in a row on loopback that nothing listens on. No other test gets them
// while this process lives, so a node that restarts finds its port free.
func FreePorts(n int) ([]int, error) {
	reserved.Lock()
	defer reserved.Unlock()
	var ports []int
	for range highPort - lowPort {
		if len(ports) == n {
			return ports, nil
		}
		if reserved.next++; reserved.next >= highPort {
			reserved.next, ports = lowPort, nil
		}
		if reserve(reserved.next) {
			ports = append(ports, reserved.next)
		} else {
			ports = nil
		}
	}
	return nil, fmt.Errorf("there are no %d free ports in a row between %d and %d", n, lowPort, highPort)
}

// reserve takes a TCP port if it is free. The UDP port of the same number tells all processes that it
// is taken, and the kernel releases that when the process ends.
func reserve(port int) bool {
	address := fmt.Sprintf("127.0.0.1:%d", port)
	mark, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	reserved.marks = append(reserved.marks, mark)
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}

// FreeAddress returns an address on loopback that no other test gets.
func FreeAddress(t testing.TB) string {
	t.Helper()
	ports, err := FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", ports[0])
}
