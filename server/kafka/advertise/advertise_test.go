package advertise

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

var (
	container = netip.MustParseAddr("172.18.0.3")
	gateway   = netip.MustParseAddr("172.18.0.1")
	loopback  = netip.MustParseAddr("127.0.0.1")
)

type fixture struct {
	*Guide
	ready chan struct{}
	log   bytes.Buffer
}

func newFixture(guessed bool) *fixture {
	f := &fixture{ready: make(chan struct{})}
	f.Guide = New(Config{
		Listener: "HOST", Host: "localhost", Port: 9092, Guessed: guessed, Ready: f.ready,
		Neighbour: func(client netip.Addr) (netip.Addr, bool) {
			return netip.MustParseAddr("172.18.0.2"), client == container
		},
		Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
	})
	return f
}

// told returns the addresses for another container, the host and the node's own container.
func (f *fixture) told() string {
	var all []string
	for _, client := range []netip.Addr{container, gateway, loopback} {
		host, port, ok := f.AddressFor(client)
		if !ok {
			host, port = f.config.Host, f.config.Port
		}
		all = append(all, fmt.Sprint(host, ":", port))
	}
	return strings.Join(all, " ")
}

func (f *fixture) ask(client netip.Addr, host string) int {
	request := httptest.NewRequest(http.MethodGet, Path, nil)
	request.Host = host
	status, _, _ := f.Answer(client, request)
	return status
}

func TestEachClientIsToldAnAddressThatItReaches(t *testing.T) {
	f := newFixture(true)
	if status := f.ask(gateway, "localhost:1"); status != http.StatusServiceUnavailable {
		t.Errorf("before the node is ready: status %d", status)
	}
	close(f.ready)
	longest := strings.Repeat("a", maxHost)
	for _, step := range []struct {
		client netip.Addr
		host   string
		status int
		onHost string
	}{
		{container, "kafka:9092", 200, "localhost:9092"},
		{gateway, "localhost:32768", 200, "localhost:32768"},
		{gateway, longest + ":1", 200, longest + ":1"},
		{gateway, "host.docker.internal:2", 200, "host.docker.internal:2"},
		{gateway, "192.0.2.7:65535", 200, "192.0.2.7:65535"},
		{gateway, "example.com:9092", 421, "192.0.2.7:65535"},
		{gateway, longest + "a:1", 421, "192.0.2.7:65535"},
		{gateway, "localhost:65536", 421, "192.0.2.7:65535"},
		{gateway, "localhost", 421, "192.0.2.7:65535"},
	} {
		status := f.ask(step.client, step.host)
		if want := "172.18.0.2:9092 " + step.onHost + " localhost:9092"; status != step.status || f.told() != want {
			t.Errorf("%s: status %d, and clients are told %s", step.host, status, f.told())
		}
	}
	if strings.Contains(f.log.String(), "WARN") {
		t.Error(f.log.String())
	}
}

func TestAddressOfASettingStaysWithOneWarning(t *testing.T) {
	f := newFixture(false)
	if f.AddressFor(gateway); f.log.Len() > 0 {
		t.Error(f.log.String())
	}
	for range 2 {
		if got := f.told(); got != "localhost:9092 localhost:9092 localhost:9092" {
			t.Error(got)
		}
	}
	if strings.Count(f.log.String(), "WARN") != 1 || !strings.Contains(f.log.String(), "client=172.18.0.3") {
		t.Error(f.log.String())
	}
}
