package platform

import (
	"net/netip"
	"testing"
)

func TestNeighboursOfAContainer(t *testing.T) {
	const routes = "Iface\tDestination\tGateway \tFlags\n" +
		"eth0\t00000000\t010012AC\t0003\neth0\t000012AC\t00000000\t0001\n"
	const zero = "00000000000000000000000000000000 00 "
	const routes6 = zero + zero + "fd000000000000000000000000000001 00000400 00000001 00000000 00000003 eth0\n"
	var subnets []netip.Prefix
	for _, subnet := range []string{"127.0.0.1/8", "172.18.0.2/16", "172.19.0.5/16", "fd00::2/64", "fe80::2/64"} {
		subnets = append(subnets, netip.MustParsePrefix(subnet))
	}
	for client, want := range map[string]string{
		"172.18.0.3": "172.18.0.2", "172.19.0.2": "172.19.0.5", "fd00::3": "fd00::2",
		// Connections to a published port come from these, depending on the engine.
		"172.18.0.1": "", "fd00::1": "", "172.18.0.2": "", "192.168.65.1": "",
		"127.0.0.2": "", "fe80::3": "",
	} {
		own, ok := addressTowards(netip.MustParseAddr(client), subnets, gateways(routes, routes6))
		if ok != (want != "") || ok && own.String() != want {
			t.Errorf("%s: %v, %v, want %q", client, own, ok, want)
		}
	}
}
