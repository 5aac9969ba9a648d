//go:build e2e

package conversation

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/server"
	"balsa/server/config"
	"balsa/test/fixture"
	"balsa/test/harness"
)

// startAuthenticating starts a broker whose users are ada and grace, and returns the address of its
// listener with SASL.
func startAuthenticating(t *testing.T) string {
	t.Helper()
	ports, err := harness.FreePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	open, closed := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0])), net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[1]))
	c := config.Default()
	c.DataDir, c.ConnectionsMaxReauth = t.TempDir(), time.Minute
	if c.Listeners, err = config.ParseListeners(fmt.Sprintf("PLAINTEXT://%s SASL://%s,protocol=SASL_PLAINTEXT,mechanisms=PLAIN,SCRAM-SHA-256", open, closed)); err != nil {
		t.Fatal(err)
	}
	broker, err := server.New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- broker.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-broker.Ready()
	f := fixture.New(t, fixture.Options{Name: "authentication"})
	users := []kadm.UpsertSCRAM{
		{User: user, Mechanism: kadm.ScramSha256, Password: password}, {User: "grace", Mechanism: kadm.ScramSha256, Password: "hopper"},
	}
	answers, err := kadm.NewClient(f.NewClient([]string{open})).AlterUserSCRAMs(t.Context(), nil, users)
	if err == nil {
		err = answers.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
	return closed
}
