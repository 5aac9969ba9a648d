package access

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

// transcript returns an Audit, and a function that returns the lines written since its last call.
func transcript(now *time.Time) (*Audit, func() []string) {
	var out strings.Builder
	logger := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return a
	}}))
	return NewAudit(logger, func() time.Time { return *now }), func() []string {
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		out.Reset()
		if lines[0] == "" {
			return nil
		}
		return lines
	}
}

func TestAudit(t *testing.T) {
	now := time.Unix(0, 0)
	audit, lines := transcript(&now)
	answer := func(guard Guard, req kmsg.Request) []string {
		r := alice(t, "CREATE topic orders", "READ topic t")
		v := guard(r, req)
		resp := v.Refused
		if resp == nil {
			resp = req.ResponseKind()
			if v.Complete != nil {
				v.Complete(resp)
			}
		}
		audit.Answered(Caller{Principal: r.caller.Principal, Host: "/10.0.0.1", Listener: "SASL_SSL", ClientID: "cli"}, r, req, resp)
		return lines()
	}
	const who = `msg=audit principal=User:alice host=10.0.0.1 listener=SASL_SSL client=cli api=`
	create := of(7, func(r *kmsg.CreateTopicsRequest) { r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders"}} })
	if got := answer(CreateTopics, create); len(got) != 1 || got[0] != who+`CreateTopics resource="topic orders" result=done` {
		t.Errorf("created: %q", got)
	}
	secrets := of(0, func(r *kmsg.AlterUserSCRAMCredentialsRequest) {
		r.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "bob", SaltedPassword: []byte("hunter2"), Salt: []byte("pepper")}}
	})
	want := who + `AlterUserSCRAMCredentials resource="user bob" refused="ALTER on the cluster" result=CLUSTER_AUTHORIZATION_FAILED`
	if got := answer(Cluster(kmsg.ACLOperationAlter), secrets); len(got) != 1 || got[0] != want {
		t.Errorf("refused: %q", got)
	}
	configs := of(1, func(r *kmsg.IncrementalAlterConfigsRequest) {
		r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "ssl.keystore.password", Value: kmsg.StringPtr("hunter2")}},
		}}
	})
	if got := answer(Anyone, configs); len(got) != 1 || got[0] != who+`IncrementalAlterConfigs resource="broker 1 (ssl.keystore.password)" result=done` {
		t.Errorf("configs: %q", got)
	}
	offsets := func(topic string) kmsg.Request {
		return of(9, func(r *kmsg.ListOffsetsRequest) { r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}} })
	}
	if got := answer(ListOffsets, offsets("t")); got != nil {
		t.Errorf("an ordinary request has a line: %q", got)
	}

	// The same refusal has one line for each minute.
	if got := answer(ListOffsets, offsets("secret")); len(got) != 1 || !strings.Contains(got[0], `refused="DESCRIBE on topic secret"`) {
		t.Errorf("first refusal: %q", got)
	}
	for range 5 {
		if got := answer(ListOffsets, offsets("secret")); got != nil {
			t.Errorf("repeated refusal: %q", got)
		}
	}
	now = now.Add(refusalWindow)
	if got := answer(ListOffsets, offsets("secret")); len(got) != 1 || !strings.Contains(got[0], "repeated=5") {
		t.Errorf("after a minute: %q", got)
	}
	written := 0
	for i := range 2 * maxRefusalLines {
		written += len(answer(ListOffsets, offsets(fmt.Sprint("secret", i))))
	}
	now = now.Add(refusalWindow)
	if got := answer(ListOffsets, offsets("secret")); written >= maxRefusalLines || len(got) != 2 || !strings.Contains(got[0], "missing=501") {
		t.Errorf("%d lines, then %q", written, got)
	}
}

func TestAuditLinesAreShort(t *testing.T) {
	now := time.Unix(0, 0)
	audit, lines := transcript(&now)
	req := of(7, func(r *kmsg.CreateTopicsRequest) {
		for range 1000 {
			r.Topics = append(r.Topics, kmsg.CreateTopicsRequestTopic{Topic: strings.Repeat("x", 30_000)})
		}
	})
	audit.Answered(Caller{ClientID: strings.Repeat("y", 30_000)}, nil, req, nil)
	if got := lines(); len(got) != 1 || len(got[0]) > 10_000 || !strings.Contains(got[0], "and 980 more") {
		t.Errorf("%d lines, the first with %d bytes", len(got), len(got[0]))
	}
}

func TestFailedLogins(t *testing.T) {
	now := time.Unix(0, 0)
	audit, lines := transcript(&now)
	fail := func(user string) []string {
		audit.LoginFailed(Caller{Host: "/10.0.0.1", Listener: "OUT"}, "PLAIN", user, "wrong password")
		return lines()
	}
	const line = `msg="authentication failed" user=ada host=10.0.0.1 listener=OUT mechanism=PLAIN reason="wrong password"`
	if got := fail("ada"); len(got) != 1 || got[0] != line {
		t.Errorf("first failure: %q", got)
	}
	if got := append(fail("ada"), fail("ada")...); got != nil {
		t.Errorf("repeated failures: %q", got)
	}
	if got := fail("grace"); len(got) != 1 {
		t.Errorf("failure of another user: %q", got)
	}
	now = now.Add(refusalWindow)
	if got := fail("ada"); len(got) != 1 || got[0] != line+" repeated=2" {
		t.Errorf("in the next minute: %q", got)
	}
}

func TestAuditNamesRoutingOperations(t *testing.T) {
	audit, lines := transcript(new(time.Time))
	answer := func(op routing.Operation, result *amqp.Error) string {
		req, resp := new(kmsg.IncrementalAlterConfigsRequest), new(kmsg.IncrementalAlterConfigsResponse)
		req.UnknownTags.Set(tagged.Routing, wire.Append(nil, &routing.Operations{op}))
		resp.UnknownTags.Set(tagged.Routing, wire.Append(nil, &routing.Results{result}))
		audit.Answered(Caller{}, alice(t), req, resp)
		return strings.Join(lines(), "\n")
	}
	name := routing.Name{VHost: "shop", Name: "a\nb"}
	got := answer(routing.Operation{Verb: routing.Delete, Entry: &routing.Exchange{Name: name}}, nil)
	if !strings.HasSuffix(got, `resource="delete exchange 'a\nb' in vhost 'shop'" result=done`) {
		t.Errorf("a deletion: %s", got)
	}
	got = answer(routing.Operation{Entry: &routing.Binding{Source: name, Destination: "q"}}, routing.NoExchange(name))
	if !strings.Contains(got, "declare binding of 'q'") || !strings.HasSuffix(got, "result=NOT_FOUND") {
		t.Errorf("a refused binding: %s", got)
	}
	if got = answer(routing.Operation{Entry: &routing.Consumer{Queue: name}}, nil); got != "" {
		t.Errorf("a consumer: %s", got)
	}
}
