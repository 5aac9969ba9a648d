package metadata

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// parseConnectionOverrides parses max.connections.per.ip.overrides: a list of address:number. The
// number begins after the last colon, so IPv6 addresses need no brackets.
func parseConnectionOverrides(value string) (map[netip.Addr]int, error) {
	overrides := map[netip.Addr]int{}
	for _, item := range splitList(value) {
		host, limit, found := strings.CutLast(item, ":")
		if !found {
			return nil, &partError{item, fmt.Errorf("it must be address:number, such as 192.0.2.7:100")}
		}
		address, err := netip.ParseAddr(strings.Trim(host, "[]"))
		if err != nil {
			return nil, &partError{item, fmt.Errorf("%s is not an IP address; host names are not looked up", host)}
		}
		n, err := strconv.ParseInt(strings.TrimSpace(limit), 10, 32)
		if err != nil || n < 0 {
			return nil, &partError{item, fmt.Errorf("%s is not a number of connections", limit)}
		}
		overrides[address.Unmap().WithZone("")] = int(n)
	}
	return overrides, nil
}

func connectionOverrides(value string) error {
	_, err := parseConnectionOverrides(value)
	return err
}

// ConnectionOverrides returns the current max.connections.per.ip.overrides of the resolver's
// broker.
func (r *Resolver) ConnectionOverrides(img *Image) map[netip.Addr]int {
	overrides, err := parseConnectionOverrides(r.BrokerValue(img, ConfigConnectionOverrides))
	if err != nil {
		return nil // cannot happen: the value was checked when it was set
	}
	return overrides
}
