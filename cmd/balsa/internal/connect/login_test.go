package connect

import (
	"context"
	"io"
	"testing"
)

func TestAFailedProbeSaysNothingAboutUsers(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	id := &Identity{User: "ada"}
	if err := id.loginError(ctx, Connector{Login: true}, "127.0.0.1:0", io.EOF); err != nil {
		t.Error(err)
	}
}
