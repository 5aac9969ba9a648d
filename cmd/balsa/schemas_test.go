package main

import (
	"net/http/httptest"
	"net/url"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

// This needs a node with a registry, so it is not a part of TestFrontEndsAgree.
func TestFrontEndsAgreeOnSchemas(t *testing.T) {
	_, settings := clitest.SecuredRegistry(t)
	free := httptest.NewServer(nil)
	free.Close()
	d := &frontEnds{
		admin: free.URL,
		Kafka: clitest.NewBalsa(t, broker.Topic("t", 1), broker.Settings(func(c *config.Config) {
			c.AdminListen, c.Schemas = free.Listener.Addr().String(), settings
		})),
	}
	d.SaveRegistry(settings)
	d.Must(`{"a": 1}`, "produce", "t")
	d.page("/topics/t/produce", url.Values{"value": {`{"a": 2}`}})
	d.agree("the values", "1 2", map[string][2]string{
		"consume": {d.Must("", "consume", "t", "-e"), `{"a":(\d)}`},
		"console": {d.page("/topics/t?from=oldest", nil), `{"a":(\d)}`},
	})
}
