// Package platform gives a broker the disk and the network of the operating system. The
// simulation in test/sim replaces both.
package platform

import (
	"context"
	"net"
	"net/netip"

	"balsa/log/vfs"
	"balsa/server/platform/store"
)

// Platform is the disk and the network of one broker. The fields from Archive on are optional.
//
// The terms, votes and metadata of Raft are not in FS, because bbolt maps their files into memory.
// Neither are certificates and the logouts of the console.
type Platform struct {
	FS        vfs.FS
	DiskUsage DiskUsage
	// Listen opens a TCP socket at host:port.
	Listen func(address string) (net.Listener, error)
	Dial   Dial
	// Archive returns the store at a location. nil: a folder or a bucket of the real world.
	Archive func(location string) store.Backend
	// Instance identifies a directory within one boot of one machine. A copy of the directory has
	// another instance. It returns "" if the system cannot tell.
	Instance func(dir string) string
	// Layered reports whether a directory is on overlayfs, as in a container without a volume.
	Layered func(dir string) bool
	// Neighbour returns this machine's address on the subnet of a client. It returns false if the
	// client is on no subnet of this machine, or is a gateway or the machine itself.
	Neighbour func(client netip.Addr) (own netip.Addr, ok bool)
	// UnknownAddress says that the broker runs in a container, and that no setting says how clients
	// reach it. Its advertised address is only a guess then.
	UnknownAddress bool
}

// DiskUsage returns the size of dir's file system, and how many bytes can still be written there.
type DiskUsage func(dir string) (total, usable int64, err error)

// Dial has the signature of [net.Dialer.DialContext].
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// TCP connects to host:port. A nil Dial uses the operating system.
func (d Dial) TCP(ctx context.Context, address string) (net.Conn, error) {
	if d == nil {
		d = new(net.Dialer).DialContext
	}
	return d(ctx, "tcp", address)
}

// OS returns the disk and the network of the operating system.
func OS() Platform {
	return Platform{
		FS:        vfs.OS{},
		DiskUsage: diskUsage,
		Listen:    func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
		Dial:      new(net.Dialer).DialContext,
		Instance:  instance,
		Layered:   layered,
		Neighbour: neighbour,
	}
}
