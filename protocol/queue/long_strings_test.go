package queue

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
)

// refusing is a client whose requests all end with CLUSTER_AUTHORIZATION_FAILED.
type refusing struct{}

func (refusing) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return nil, kerr.ClusterAuthorizationFailed
}

func (refusing) Broker(int) refusing { return refusing{} }

func TestALongStringIsNotSent(t *testing.T) {
	q, ctx := New(refusing{}), t.Context()
	for name, call := range map[string]func(string) error{
		"queue":        func(s string) error { return q.Exists(ctx, s) },
		"send":         func(s string) error { return q.Send(ctx, s, new(kgo.Record)).FirstErr() },
		"group":        func(s string) error { _, err := q.Describe(ctx, s); return err },
		"config name":  func(s string) error { return q.setGroupConfigs(ctx, "g", map[string]string{s: "1"}, false) },
		"config value": func(s string) error { return q.setGroupConfigs(ctx, "g", map[string]string{"c": s}, false) },
	} {
		if err := call(strings.Repeat("x", protocol.MaxString)); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%s at the limit: %.200v", name, err)
		}
		err := call(strings.Repeat("x", protocol.MaxString+1))
		if !errors.Is(err, kerr.InvalidRequest) || Temporary(err) || !strings.Contains(err.Error(), "has 32768 bytes") {
			t.Errorf("%s beyond the limit: %.200v", name, err)
		}
	}
}
