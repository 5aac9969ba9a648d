package metadata

import (
	"maps"
	"net/netip"
	"testing"
)

func TestConnectionOverrides(t *testing.T) {
	four, six := netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("2001:db8::7")
	for value, want := range map[string]map[netip.Addr]int{
		"":                                 {},
		"192.0.2.7:100":                    {four: 100},
		" 192.0.2.7:100 , 2001:db8::7:20 ": {four: 100, six: 20},
		"[2001:db8::7]:0":                  {six: 0},
		"::ffff:192.0.2.7:5":               {four: 5},
		"192.0.2.7":                        nil,
		"192.0.2.7:":                       nil,
		"192.0.2.7:-1":                     nil,
		"192.0.2.7:3000000000":             nil,
		"example.org:5":                    nil,
	} {
		got, err := parseConnectionOverrides(value)
		if !maps.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%q: %v, %v; want %v", value, got, err, want)
		}
	}
}
