package platform

import (
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"balsa/log/vfs"
)

// neighbour implements Platform.Neighbour. It asks the kernel each time, because a running container
// can be connected to more networks. Only Linux shows its routes in /proc: elsewhere it returns false.
func neighbour(client netip.Addr) (own netip.Addr, ok bool) {
	routes, err := vfs.OS{}.ReadFile("/proc/net/route")
	if err != nil {
		return own, false
	}
	routes6, _ := vfs.OS{}.ReadFile("/proc/net/ipv6_route") // missing without IPv6
	addresses, _ := net.InterfaceAddrs()                    // without them nobody is a neighbour
	var subnets []netip.Prefix
	for _, address := range addresses {
		if subnet, err := netip.ParsePrefix(address.String()); err == nil {
			subnets = append(subnets, subnet)
		}
	}
	return addressTowards(client, subnets, gateways(string(routes), string(routes6)))
}

// addressTowards returns the address of the first subnet on which the client is a neighbour.
func addressTowards(client netip.Addr, subnets []netip.Prefix, gateways []netip.Addr) (own netip.Addr, ok bool) {
	if client.IsLoopback() || client.IsLinkLocalUnicast() || slices.Contains(gateways, client) {
		return own, false
	}
	for _, subnet := range subnets {
		if subnet.Contains(client) {
			return subnet.Addr(), subnet.Addr() != client
		}
	}
	return own, false
}

// gateways returns the next hops in the texts of /proc/net/route and /proc/net/ipv6_route.
func gateways(routes, routes6 string) (all []netip.Addr) {
	column := func(line string, n int) string {
		if fields := strings.Fields(line); n < len(fields) {
			return fields[n]
		}
		return ""
	}
	for line := range strings.Lines(routes) {
		if n, err := strconv.ParseUint(column(line, 2), 16, 32); err == nil {
			all = append(all, netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(n)))))
		}
	}
	for line := range strings.Lines(routes6) {
		if bytes, err := hex.DecodeString(column(line, 4)); err == nil && len(bytes) == 16 {
			all = append(all, netip.AddrFrom16([16]byte(bytes)))
		}
	}
	return all
}
