package server

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"balsa/protocol"
	"balsa/server/config"
)

func TestSecureDirectoryWithoutTheFlag(t *testing.T) {
	c := config.Default()
	c.Secure, c.DataDir, c.Listen = true, t.TempDir(), "127.0.0.1:0"
	run := func(with func(*testFrontEnds)) {
		d := &testFrontEnds{T: t, logged: &lockedBuffer{}}
		var err error
		d.server, err = New(c, slog.New(slog.NewTextHandler(d.logged, nil)))
		d.check(err)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- d.server.Run(ctx) }()
		defer func() {
			stop()
			d.check(<-ended)
		}()
		<-d.server.Ready()
		<-d.server.stage.hasAdmin
		with(d)
	}
	expect := func(d *testFrontEnds, want protocol.Unguarded, warnings int) {
		if got := d.server.health().Unguarded; got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		if n := strings.Count(d.logged.String(), "every client may do everything"); n != warnings {
			t.Errorf("%d warnings, want %d:\n%s", n, warnings, d.logged)
		}
	}
	c.SuperUsers = []string{"User:root"}
	run(func(d *testFrontEnds) {
		d.allowPrefix("ada", "a-")
		expect(d, protocol.Unguarded{}, 0)
	})
	c.Security = config.Default().Security
	run(func(d *testFrontEnds) { expect(d, protocol.Unguarded{WasSecure: true, ACLs: 2, Users: 1}, 3) })
}
