package exchangecmd_test

import (
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/rules/routing"
)

func TestExchanges(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Must("", "queue", "create", "billing", "-p", "1")
	s.Must("", "topic", "create", "history", "-p", "1")
	for line := range strings.Lines(`list
		create orders --type topic
		create orders --type topic
		create orders --type topic --if-not-exists
		create orders --if-not-exists
		create later --vhost shop --type x-delayed-message --arg x-delayed-type=direct --internal
		create bad --arg alternate-exchange=5
		create bad --arg nothing
		bind orders --queue billing --key *.paid
		bind orders --stream history --key #
		bind amq.headers --exchange orders --arg x-match=any --arg n=5 --arg s="5" --arg l=[true,1.5]
		bind orders --queue missing
		bind orders
		list
		list --vhost shop -o json
		describe orders
		describe amq.headers -o json
		describe later
		describe later --vhost shop
		unbind orders --queue billing
		unbind orders --queue billing --key *.paid
		unbind orders --queue billing --key *.paid --if-exists
		delete orders --if-unused
		delete amq.headers
		delete orders --yes
		delete orders --if-exists
		list`) {
		s.Commands("exchange " + line)
	}
	clitest.Golden(t, "exchange", s.Text.String())
}

func TestExchangeNamesStayText(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	const name = "a\x1b[2J\n\xff"
	out := k.Must("", "exchange", "create", name, "--vhost", name) +
		k.Must("", "exchange", "bind", name, "--vhost", name, "--exchange", name, "--key", name) +
		k.Must("", "exchange", "describe", name, "--vhost", name) + k.Must("", "exchange", "list")
	if strings.Contains(out, "\x1b") || !utf8.ValidString(out) || strings.Count(out, "\n") != 10 {
		t.Errorf("output: %q", out)
	}
	k.Try("", "exchange", "describe", "a\x1b[2J\n\xfe", "--vhost", name).Fails("no exchange")
	k.Must("", "exchange", "create", strings.Repeat("n", 255))
	k.Try("", "exchange", "create", strings.Repeat("n", 256)).Exits(cli.ExitUsage, "AMQP allows 255")
}

func TestImportRabbitMQ(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Says(
		"", "import rabbitmq --dry-run "+clitest.RabbitExport,
		"would import 2 exchanges, 4 queues and 5 bindings (11 new)",
	)
	s.Commands(
		"exchange list", "import rabbitmq "+clitest.RabbitExport,
		"import rabbitmq --vhost shpo "+clitest.RabbitExport, "queue list", "queue describe shop--billing",
		"queue describe mail:out", "queue dead-letters shop--billing",
	)

	export, err := os.ReadFile(clitest.RabbitExport)
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.NewReplacer(`"max-length":1000`, `"max-length":10`, "},", "},\r\n").Replace(string(export))
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(changed)
	if err != nil {
		t.Fatal(err)
	}
	for _, input := range []string{wide, "\ufeff" + changed} {
		s.Says(input, "import rabbitmq -", "imported 2 exchanges, 4 queues and 5 bindings (0 new)")
	}
	s.Says("", "queue create shop--billing --if-not-exists --max-in-flight 500", "changed max-in-flight", "!dead")
	s.Says("", "queue describe shop--billing", "x-max-length=10\n", "exchange failed")
	s.Says("", "queue peek billing", "there is a queue 'billing' in vhost 'shop': use --vhost shop")

	const faulty = `{"exchanges":[{"name":"orders","type":"direct"}], "bindings":[{"source":"e","destination":"good"}],
		"queues":[{"name":"bad","arguments":{"x-message-ttl":"5"}},{"name":"good"}]}`
	s.Run(faulty, "import", "rabbitmq", "-", "--vhost", "shop", "--dry-run")
	s.Run(faulty, "import", "rabbitmq", "-", "--vhost", "shop", "-o", "json")
	clitest.Golden(t, "import", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}

func TestQueuesByTheirOwnNames(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Must(`{"queues":[{"vhost":"/dokus","name":"dokus.dlq"},{"name":"mail:out"},{"name":"a--b"},{"name":"plain"}]}`,
		"import", "rabbitmq", "-")
	const topic = "_dokus--dokus.dlq---69cf3e9694e7deca"
	s.Says("", "queue send dokus.dlq one --vhost /dokus", "sent 1 message to dokus.dlq in vhost /dokus")
	s.Says("", "queue --vhost /dokus peek dokus.dlq", "one")
	s.Says("", "queue peek "+topic, "one")
	s.Says("", "queue describe dokus.dlq --vhost /dokus", "queue dokus.dlq in vhost /dokus (topic "+topic+")")
	s.Says("", "queue stats --vhost /dokus", "dokus.dlq  /dokus", "!plain")
	s.Says("", "queue stats -o json", `"queue": "`+topic, `"amqp_name": "dokus.dlq"`, `"vhost": "/dokus"`)
	s.Must(`{"queues":[{"vhost":"v","name":"log","arguments":{"x-queue-type":"stream"}}]}`, "import", "rabbitmq", "-")
	s.Says("", "queue describe log --vhost v", "is a stream", "balsa topic describe v--log")
	for _, command := range []string{
		"topic list", "topic describe " + topic, "group list", "group describe " + topic, "top -n 1 -i 100ms",
	} {
		s.Says("", command, "dokus.dlq in vhost /dokus")
	}
	stdout, stderr, code := s.Balsa("", "doctor") // the exit code depends on the machine's disk
	clitest.Expect(t, stdout, stderr, code, code, "dokus.dlq in vhost /dokus (1)")
	s.Commands("queue list", "queue list --vhost /", "queue send mail:out two", "queue pause a--b --vhost /",
		"queue stats dokus.dlq", "queue stats dokus.dlq --vhost shop", "queue stats mail:in",
		"queue purge dokus.dlq --vhost /dokus --execute", "queue delete dokus.dlq --vhost /dokus")
	clitest.Golden(t, "own_names", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}

func TestRoleOverrulesTheTopology(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Must(`{"queues":[{"name":"rest"},
		{"name":"q","arguments":{"x-dead-letter-exchange":"","x-dead-letter-routing-key":"rest"}}]}`,
		"import", "rabbitmq", "-")
	const listed = `"dead_letters": [` + "\n      \"rest\""
	s.Says("", "queue list -o json", listed)
	s.Says("", "queue describe q", "dead-letter queue: rest\n", "!holds the dead letters")
	s.Says("", "queue describe rest", "holds the dead letters of another", "!dead-letter queue:")
	s.Says("", "queue alter rest --role work", "changed role from auto to work")
	s.Says("", "queue describe q", "dead-letter queue: none found behind", "--role dead-letters")
	s.Says("", "queue describe rest", "!holds the dead letters")
	s.Says("", "queue list -o json", "!"+listed)
	s.Must("", "exchange", "bind", "amq.direct", "--queue", "rest")
	s.Says("", "queue alter rest --role dead-letters", "changed role")
	s.Says("", "queue list -o json", listed)
}

func TestVHostsWithAHashInTheirPrefix(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	prefix := routing.Name{VHost: "склад", Hashed: true}.TopicPrefix()
	s.Says("", "exchange describe amq.direct --vhost склад", "prefix of its virtual host: "+prefix)
	s.Must("", "queue", "create", "first", "--vhost", "склад")
	s.Must(`{"queues":[{"vhost":"склад","name":"jobs"},{"vhost":"касса","name":"jobs"}]}`, "import", "rabbitmq", "-")
	s.Says("", `policy set short . {"max-length":5} --vhost склад`, "applies to 1 queue")
	s.Must("", "exchange", "bind", "amq.fanout", "--queue", "first", "--vhost", "склад")
	s.Says("", "queue send jobs one --vhost склад", "sent 1 message to jobs in vhost склад")
	s.Says("", "queue peek "+prefix+"jobs", "one")
	s.Says("", "queue list --vhost склад", prefix+"first", "jobs", "!касса")
}

func TestPolicies(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Run(`{"queues":[{"name":"q","arguments":{"x-queue-mode":"lazy","x-consumer-timeout":90000,"mine":1}}]}`,
		"import", "rabbitmq", "-")
	s.Commands("policy list", `policy set p ^q {"max-length":5} --dry-run`, "policy list",
		`policy set p ^q {"max-size":5}`, `policy set p ( {"max-length":5}`, "policy set p q 5",
		`policy set p ^q {"consumer-timeout":60000,"federation-upstream":"far"} --apply-to queues --priority 2`,
		`policy set cap . {"max-length":5} --operator`, "policy list", "queue describe q")
	stdout, stderr, code := s.Balsa("", "doctor") // the exit code depends on the machine's disk
	clitest.Expect(t, stdout, stderr, code, code, "ignored without harm: x-queue-mode\n",
		"federation-upstream of policy 'p' in vhost '/' has an effect in RabbitMQ, and none here")
	s.Commands("policy delete p", "policy delete p", "policy delete cap --if-exists", "policy list -o json")
	clitest.Golden(t, "policies", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}

func TestDoctorFindsDeadEnds(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must(`{"exchanges":[{"name":"e","type":"direct","arguments":{"alternate-exchange":"failed"}}], "queues":[
		{"name":"q","arguments":{"x-dead-letter-exchange":"failed"}},
		{"name":"retry","arguments":{"x-dead-letter-exchange":"","x-dead-letter-routing-key":"parked"}}]}`,
		"import", "rabbitmq", "-")
	finds := func(want ...string) {
		t.Helper()
		stdout, stderr, code := k.Balsa("", "doctor") // the exit code depends on the machine's disk
		if clitest.Expect(t, stdout, stderr, code, code, want...); len(want) == 0 && strings.Contains(stdout, "amqp") {
			t.Errorf("a false alarm:\n%s", stdout)
		}
	}
	finds("the dead letters of queue 'q' in vhost '/' reach no queue: exchange 'failed' does not exist",
		"the unroutable messages of exchange 'e'", "queue 'parked' does not exist")
	k.Must("", "exchange", "create", "failed")
	finds("exchange 'failed' has no binding")
	k.Must("", "queue", "create", "parked")
	k.Must("", "exchange", "bind", "failed", "--queue", "parked")
	finds()
}
