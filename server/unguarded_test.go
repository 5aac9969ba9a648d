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
	c := secureConfig(t, 1)
	c.Listen = "127.0.0.1:0"
	run := func(with func(*doors)) {
		d := &doors{T: t, logged: &lockedBuffer{}}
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
		<-d.server.hasAdmin
		with(d)
	}
	expect := func(d *doors, want protocol.Unguarded, warnings int) {
		if got := d.server.health().Unguarded; got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		if n := strings.Count(d.logged.String(), "every client may do everything"); n != warnings {
			t.Errorf("%d warnings, want %d:\n%s", n, warnings, d.logged)
		}
	}
	c.SuperUsers = []string{"User:root"}
	run(func(d *doors) {
		d.allowPrefix("ada", "a-")
		expect(d, protocol.Unguarded{}, 0)
	})
	c.Security = config.Default().Security
	run(func(d *doors) { expect(d, protocol.Unguarded{WasSecure: true, ACLs: 2, Users: 1}, 3) })
}
