package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// reserved holds a UDP socket for each port that this process has handed out.
var reserved sync.Map

// FreePorts returns n ports in a row on loopback that nothing listens on. A node that restarts finds
// its port free: the ports lie below those of outgoing connections and of the scripts, and no other
// test gets them while this process lives.
func FreePorts(n int) ([]int, error) {
	const low, high = 15_000, 29_000
	for range 100 {
		base := low + rand.IntN(high-low-n)
		ports := make([]int, 0, n)
		for p := base; p < base+n && reserve(p); p++ {
			ports = append(ports, p)
		}
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("find %d free ports between %d and %d: none in 100 tries", n, low, high)
}

// reserve takes a TCP port if it is free. The UDP port of the same number tells all processes that it
// is taken, and the kernel releases that when the process ends.
func reserve(port int) bool {
	address := fmt.Sprintf("127.0.0.1:%d", port)
	mark, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	reserved.Store(port, mark)
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
