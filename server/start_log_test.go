package server

import (
	"strings"
	"testing"

	"balsa/server/config"
)

func TestWarningsAtStartFollowTheLogins(t *testing.T) {
	for listener, isOpen := range map[string]bool{"PLAINTEXT": true, "SASL_PLAINTEXT": false} {
		_, logged := runServer(t, listener+"://:0,advertise=localhost:0", func(c *config.Config) {
			c.SQSListen = "0.0.0.0:0"
			c.AMQPDefinitions = definitionsFile(t, `{"users": [{"name": "ann"}], "queues": []}`)
		})
		text := logged.String()
		if strings.Contains(text, "addresses=[0.0.0.0:0]") != isOpen || strings.Contains(text, "users ann") == isOpen {
			t.Errorf("%s:\n%s", listener, text)
		}
	}
}
