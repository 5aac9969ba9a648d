package network

import "testing"

func TestClients(t *testing.T) {
	l, address, _ := serve(t, newFakeBroker(), nil)
	c := dial(t, address)
	c.ping(1)
	open := l.Clients()
	if len(open) != 1 || open[0].Address != c.LocalAddr().String() || open[0].User != "ANONYMOUS" || open[0].Received == 0 {
		t.Errorf("%+v, want one from %v", open, c.LocalAddr())
	}
	c.Close()
	until(func() bool { return len(l.Clients()) == 0 })
}
