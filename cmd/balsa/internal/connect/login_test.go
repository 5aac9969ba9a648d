package connect

import (
	"context"
	"io"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

func TestAFailedProbeSaysNothingAboutUsers(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	id := &Identity{User: "ada"}
	if err := id.loginError(ctx, Connector{Login: true}, "127.0.0.1:0", io.EOF); err != nil {
		t.Error(err)
	}
}

func TestRefusalNamesTheVariableWithThePassword(t *testing.T) {
	t.Setenv("BALSA_PASSWORD", "of admin")
	for owner, want := range map[string]bool{"": true, "shop": true, "admin": false} {
		t.Setenv("BALSA_USER", owner)
		var c Connection
		c.Profile, c.As, c.AskPassword = "none", "shop", func(string) (string, error) { return "typed", nil }
		id, err := c.Identity()
		if err != nil {
			t.Fatal(err)
		}
		if hint, _ := cli.Explain(id.refused("a:1", "")); strings.Contains(hint, "BALSA_PASSWORD") != want {
			t.Errorf("BALSA_USER=%s: %s", owner, hint)
		}
	}
}
