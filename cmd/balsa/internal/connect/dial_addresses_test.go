package connect

import "testing"

func TestBrokerAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"host": "host:9092", "host:1": "host:1", "::1": "[::1]:9092", "[::1]": "[::1]:9092", "[::1]:1": "[::1]:1", "127.0.0.1": "127.0.0.1:9092",
	} {
		if got, err := Addresses([]string{text}); err != nil || got[0] != want {
			t.Errorf("%s is %v, %v; want %s", text, got, err, want)
		}
	}
}
