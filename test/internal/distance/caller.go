package distance

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// unknown stands for a caller that is no node, such as rabbitmqctl.
const unknown = -1

// nodeOf returns the node that has opened an accepted connection. All nodes call from the same IP
// address, so it looks for the process that holds the other end.
func (n *Network) nodeOf(conn net.Conn) int32 {
	n.mu.Lock()
	nodes := maps.Clone(n.nodes)
	n.mu.Unlock()
	socket := otherEnd(conn)
	for id, node := range nodes {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", node.PID())) // the pattern is valid
		for _, file := range files {
			if link, err := os.Readlink(file); err == nil && link == socket {
				return id
			}
		}
	}
	return unknown
}

// otherEnd returns the name that /proc/PID/fd has for the caller's socket, or "" if it is closed.
func otherEnd(conn net.Conn) string {
	from, to := conn.RemoteAddr().(*net.TCPAddr).Port, conn.LocalAddr().(*net.TCPAddr).Port
	for range 3 { // a table that changes while it is read can lack a line
		for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} { // a JVM's sockets are IPv6
			table, _ := os.ReadFile(file) // a kernel without IPv6 lacks the second
			if inode := inodeOf(string(table), from, to); inode != "" {
				return "socket:[" + inode + "]"
			}
		}
	}
	return ""
}

// inodeOf finds the open socket with a local and a remote port in a table of /proc/net.
func inodeOf(table string, localPort, remotePort int) string {
	const local, remote, inode = 1, 2, 9
	from, to := fmt.Sprintf(":%04X", localPort), fmt.Sprintf(":%04X", remotePort)
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) > inode && strings.HasSuffix(f[local], from) && strings.HasSuffix(f[remote], to) && f[inode] != "0" {
			return f[inode]
		}
	}
	return ""
}
