package acl

import (
	"net/netip"
	"strings"
)

// parseHost returns the addresses that the host of a binding stands for: one address, or a subnet such
// as 10.0.0.0/8. An IPv4 address that is written as IPv6 counts as IPv4. A zone is ignored.
func parseHost(host string) (_ netip.Prefix, ok bool) {
	if !strings.Contains(host, "/") {
		address, err := netip.ParseAddr(host)
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen()), err == nil
	}
	subnet, err := netip.ParsePrefix(host)
	const mappedBits = 96
	if subnet = subnet.Masked(); subnet.Addr().Is4In6() {
		subnet = netip.PrefixFrom(subnet.Addr().Unmap(), subnet.Bits()-mappedBits)
	}
	return subnet, err == nil
}

// HasHost says whether host stands for the same addresses as the binding's host, in any spelling.
func (b *Binding) HasHost(host string) bool {
	own, ok := parseHost(b.Host)
	other, _ := parseHost(host)
	return b.Host == host || ok && own == other
}

// CoversHost says whether the binding applies to a caller from host, or to some callers from a subnet.
func (b *Binding) CoversHost(host string) bool {
	if b.Host == Wildcard || b.Host == host {
		return true
	}
	if b.Allow && strings.Contains(b.Host, "%") { // it was not meant for other network interfaces
		return false
	}
	own, _ := parseHost(b.Host)
	other, _ := parseHost(host)
	return own.Overlaps(other)
}
