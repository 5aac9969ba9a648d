package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/config"
	"balsa/server/platform"
)

// publicSocket listens on the loopback interface, and claims to listen on all.
type publicSocket struct{ net.Listener }

func (p publicSocket) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4zero, Port: p.Listener.Addr().(*net.TCPAddr).Port}
}

func TestOnlyAGuessedAddressGivesWayToThePublishedOne(t *testing.T) {
	for name, test := range map[string]struct{ guessed, authorize, changes bool }{
		"guessed": {guessed: true, changes: true}, "set": {}, "with ACLs": {guessed: true, authorize: true},
	} {
		t.Run(name, func(t *testing.T) {
			c, p := config.Default(), platform.OS()
			c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
			c.Authorize, p.UnknownAddress = test.authorize, test.guessed
			c.SuperUsers = []string{"User:ANONYMOUS"}
			listen := p.Listen
			p.Listen = func(address string) (net.Listener, error) {
				socket, err := listen(address)
				return publicSocket{socket}, err
			}
			s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- s.Run(ctx) }()
			defer func() { stop(); <-ended }()
			<-s.Ready()

			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr()+"/advertise", nil)
			request.Host = "localhost:32768"
			want := s.Addr()
			if response, err := http.DefaultClient.Do(request); err == nil {
				want = request.Host
				response.Body.Close()
			}
			client, err := kgo.NewClient(kgo.SeedBrokers(s.Addr()))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprint(metadata.Brokers[0].Host, ":", metadata.Brokers[0].Port)
			if got != want || (got == request.Host) != test.changes {
				t.Errorf("the client is told %s", got)
			}
		})
	}
}
