package rabbitmq

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"balsa/internal/amqp"
	"balsa/internal/client/operator"
	"balsa/internal/rules/routing"
	"balsa/internal/wire"
)

// planned returns a line for each entry of a plan, or the error.
func planned(text, vhost string) string {
	p, err := Read(strings.NewReader(text), vhost)
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, entry := range p.entries {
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
shop--billing quorum [x-dead-letter-exchange="failed" x-delivery-limit=3 x-max-length=1000]
shop--failed fanout []
shop--orders topic [alternate-exchange="failed"]
shop--parked classic [x-max-length=1000 x-message-ttl=86400000]`
	for name, vhost := range map[string]string{"3": "shop", "4": "shop", "3-vhost": "shop", "4-vhost": ""} {
		text, err := os.ReadFile("testdata/rabbitmq-" + name + ".json")
		if got := planned(string(text), vhost); err != nil || got != want {
			t.Errorf("%s: %v\n%s", name, err, got)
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
		{q + `,"policies":[{"priority":1,"definition":{"delivery-limit":2,"max-length":7}},
			{"definition":{"expires":9,"alternate-exchange":"e"}}]}`, "q classic [x-expires=9]"},
		{q + `,"policies":[{"definition":{"max-length":7}}],
			"parameters":[{"component":"operator_policy","value":{"definition":{"max-length":8}}}]}`, "length=7]"},
		{q + `,"policies":[{"name":"p","pattern":"(?<!a)b"}]}`, "rewrite its pattern"},
		{q + ",\r\n}", "line 2: "},
		{`{"queues":[{"name":5}]}`, "must not be a JSON number"},
		{`[]`, "no list of exchanges"},
		{`{"name":"package"}`, "no list of exchanges"},
		{arguments(`"a"`), "must be a JSON object"},
		{arguments(`{"` + strings.Repeat("n", 256) + `":1}`), "longer than 255 bytes"},
		{arguments(strings.Repeat(`{"a":`, amqp.MaxDepth) + "1" + strings.Repeat("}", amqp.MaxDepth)), "nested"},
		{q + strings.Repeat(" ", MaxBytes-len(q)-1) + "}", "q classic []"},
		{q + strings.Repeat(" ", MaxBytes-len(q)) + "}", "larger than"},
	} {
		if got := planned(test.text, ""); !strings.Contains(got, test.want) {
			t.Errorf("%.200s: got %s, want %s", test.text, got, test.want)
		}
	}
}

func TestNegativeLookahead(t *testing.T) {
	for pattern, want := range map[string]string{
		`^(?!amq\.).*`: "a a.dlq b", `^(?!.*\.dlq$)a`: "a amq.x", `^(?!(amq|b)|[)])`: "a a.dlq",
		`^(?!a)b|dlq`: "a.dlq b",
	} {
		matches, err := compilePattern(pattern)
		if err != nil {
			t.Fatal(err)
		}
		names := slices.DeleteFunc([]string{"a", "a.dlq", "amq.x", "b"}, func(n string) bool { return !matches(n) })
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s matches %s, want %s", pattern, got, want)
		}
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
		p, err := Read(strings.NewReader(text), "")
		if err != nil {
			return
		}
		var ops routing.Operations
		for _, e := range p.entries {
			wire.Append(nil, e)
			ops = append(ops, routing.Operation{Verb: routing.SetPolicy, Entry: e})
		}
		simulate(routing.State{Kind: func(string) routing.TopicKind { return routing.NoTopic }}, ops)
	})
}
