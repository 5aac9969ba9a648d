package rabbitmq

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/routing"
)

// imported carries a plan out in an empty cluster. refuse answers for policies, unless it is nil.
func imported(p *Plan, refuse *amqp.Error) (after routing.Topology, r *Result, _ error) {
	empty := routing.State{Kind: func(string) routing.TopicKind { return routing.NoTopic }}
	simulate, r := simulation(empty), &Result{LeftOut: p.leftOut, Notes: p.notes}
	decide := func(ctx context.Context, ops routing.Operations) (routing.Results, error) {
		if _, isPolicy := ops[0].Entry.(*routing.Policy); isPolicy && refuse != nil {
			return routing.Results{refuse}, nil
		}
		results, err := simulate(ctx, ops)
		for i, op := range ops {
			if e, _ := (&routing.State{Topology: after}).WithPolicies(op.Entry); results[i] == nil {
				after = after.Apply(routing.Change{Entry: e})
			}
		}
		return results, err
	}
	err := p.carryOut(context.Background(), &review{State: empty}, decide, r)
	return after, r, err
}

// planned returns a line for each entry that an import creates, or the error.
func planned(text, vhost string, refuse *amqp.Error) string {
	p, err := Read(strings.NewReader(text), Options{VHost: vhost})
	if err != nil {
		return err.Error()
	}
	after, r, _ := imported(p, refuse)
	lines := r.Failed
	for entry := range after.All() {
		switch e := entry.(type) {
		case *routing.Exchange:
			lines = append(lines, fmt.Sprintf("%s %s [%s]", e.Name.Topic(), e.Type, operator.Arguments(e.Policy)))
		case *routing.Queue:
			kind, _ := e.Arguments.Get(routing.ArgQueueType)
			lines = append(lines, fmt.Sprintf("%s %s [%s]", e.Name.Topic(), kind, operator.Arguments(e.Policy)))
		case *routing.Binding:
			lines = append(lines, fmt.Sprintf("%s to %s [%s]", e.Source.Name, e.Destination, e.Key))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// The files are exports of RabbitMQ 3.13.7 and 4.2.5, without password hashes. Both releases reported
// these effective policies for the queues.
func TestExports(t *testing.T) {
	const want = `amq.topic to orders [eu.#]
failed to parked []
orders to billing [*.paid]
orders to history [#]
shop--billing quorum [x-dead-letter-exchange="failed" x-delivery-limit=3 x-max-length=1000]
shop--failed fanout []
shop--history stream []
shop--orders topic [alternate-exchange="failed"]
shop--parked classic [x-max-length=1000 x-message-ttl=86400000]`
	for name, vhost := range map[string]string{"3": "shop", "4": "shop", "3-vhost": "shop", "4-vhost": ""} {
		text, err := os.ReadFile("testdata/rabbitmq-" + name + ".json")
		// A cluster that refuses the policies still gets their effect on these queues.
		for _, refuse := range []*amqp.Error{nil, {Code: amqp.AccessRefused}} {
			if got := planned(string(text), vhost, refuse); err != nil || got != want {
				t.Errorf("%s, %v: %v\n%s", name, refuse, err, got)
			}
		}
	}
}

// rabbitmqctl of RabbitMQ 4.2.5 has exported the file while clients had exclusive, auto-delete and
// server-named queues.
func TestExportInUse(t *testing.T) {
	text, err := os.ReadFile("testdata/rabbitmq-4-in-use.json")
	if err != nil {
		t.Fatal(err)
	}
	p, err := Read(strings.NewReader(string(text)), Options{VHost: "/"})
	if err != nil {
		t.Fatal(err)
	}
	after, r, _ := imported(p, nil)
	if len(r.Failed) > 0 || r.Policies != 4 || after.Queue("celeryev.1") != nil {
		t.Errorf("got %+v", r)
	}
	for queue, want := range map[string]string{"work": "dlx", "qq": "dlx", "work.dlq": ""} { // as RabbitMQ reported
		if got := after.Queue(queue).Applied; got.Policy != want || got.OperatorPolicy != "cap" {
			t.Errorf("%s has %+v", queue, got)
		}
	}
	for _, want := range []string{"3 temporary queues", "2 bindings of queues that the file lacks", "exchange 'h'"} {
		if !strings.Contains(strings.Join(r.LeftOut, "\n"), want) {
			t.Errorf("%q is not among %q", want, r.LeftOut)
		}
	}
}

func TestRead(t *testing.T) {
	const q = `{"queues":[{"name":"q","durable":true,"arguments":[]}]`
	arguments := func(object string) string { return `{"queues":[{"name":"q","arguments":` + object + `}]}` }
	for _, test := range []struct{ text, want string }{
		{q + `,"vhosts":[{"name":"/","default_queue_type":"quorum"}]}`, "q quorum []"},
		{q + `,"metadata":{"default_queue_type":"quorum"}}`, "q quorum []"},
		{q + `,"metadata":{"default_queue_type":"undefined"}}`, "q classic []"},
		{q + `,"policies":[{"name":"a","priority":1,"definition":{"delivery-limit":2,"max-length":7}},
			{"name":"b","definition":{"expires":9,"alternate-exchange":"e"}}]}`, "q classic [x-expires=9]"},
		{q + `,"policies":[{"name":"a","definition":{"max-length":7}}],
			"parameters":[{"name":"o","component":"operator_policy","value":{"definition":{"max-length":8}}}]}`, "=7]"},
		{q + `,"policies":[{"name":"p","pattern":"(?<!a)q","definition":{"expires":9}}]}`, "[x-expires=9]"},
		{q + `,"policies":[{"name":"p","pattern":"("}]}`, "invalid pattern for policy 'p'"},
		{arguments(`{"x-queue-type":"undefined"}`), "q classic []"},
		{arguments(`{"x-queue-type":"rabbit_quorum_queue"}`), "q quorum []"},
		{
			q + `,"parameters":[{"name":"o","component":"operator_policy","value":{"definition":[["expires",8]]}}]}`,
			"[x-expires=8]",
		},
		{arguments(`[[1,2]]`), "must be a JSON object"},
		{q + "\r\n,}", "line 2: "},
		{`{"queues":[{"name":5}]}`, "must not be a JSON number"},
		{`[]`, "no list of exchanges"},
		{`{"name":"package"}`, "no list of exchanges"},
		{arguments(`"a"`), "must be a JSON object"},
		{arguments(`{"` + strings.Repeat("n", 256) + `":1}`), "longer than 255 bytes"},
		{arguments(strings.Repeat(`{"a":`, amqp.MaxDepth) + "1" + strings.Repeat("}", amqp.MaxDepth)), "nested"},
		{q + strings.Repeat(" ", maxBytes-len(q)-1) + "}", "q classic []"},
		{q + strings.Repeat(" ", maxBytes-len(q)) + "}", "larger than"},
	} {
		if got := planned(test.text, "", nil); !strings.Contains(got, test.want) {
			t.Errorf("%.200s: got %s, want %s", test.text, got, test.want)
		}
	}
}

func TestFileWithoutQueues(t *testing.T) {
	p, err := Read(strings.NewReader(`{"users":[{"name":"u"}],"policies":[{"name":"p"}]}`), Options{})
	if err != nil || len(p.policies) != 1 {
		t.Errorf("got %+v, %v", p, err)
	}
}

// No file makes an entry that the codec or the rules cannot take.
func FuzzRead(f *testing.F) {
	seed, err := os.ReadFile("testdata/rabbitmq-4.json")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(seed))
	f.Add(`{"queues":[{"name":"q","arguments":{"x-overflow":[{"a":null}],"x-expires":1.5}}]}`)
	f.Fuzz(func(_ *testing.T, text string) {
		p, err := Read(strings.NewReader(text), Options{})
		if err != nil {
			return
		}
		_, _, _ = imported(p, nil)
	})
}
