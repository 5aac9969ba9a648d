package main

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/amqp"
	"balsa/server/config"
)

// consumeExclusive declares the exclusive queue "private", binds it to amq.fanout, and consumes it
// until the test ends.
func consumeExclusive(t *testing.T, url string) {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimPrefix(url, "amqp://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	frames := amqp.Reader{Source: conn, Limit: amqp.MinFrameSize}
	ask := func(request []byte) {
		t.Helper()
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		frame, err := frames.Next()
		if err != nil {
			t.Fatal(err)
		}
		if answer, id, _ := amqp.DecodeMethod(frame.Payload); strings.HasSuffix(id.String(), ".close") {
			t.Fatalf("the broker closes: %+v", answer)
		}
	}
	ask([]byte("AMQP\x00\x00\x09\x01"))
	ask(amqp.AppendMethod(nil, 0, &amqp.ConnectionStartOK{
		Properties: amqp.Table{}.With("connection_name", "mailer"), Mechanism: "PLAIN", Response: "\x00guest\x00guest",
	}))
	tuned := &amqp.ConnectionTuneOK{Tuning: amqp.Tuning{ChannelMax: 1, FrameMax: 2 * amqp.MinFrameSize}}
	ask(amqp.AppendMethod(amqp.AppendMethod(nil, 0, tuned), 0, &amqp.ConnectionOpen{VHost: "/"}))
	for _, m := range []amqp.Method{
		&amqp.ChannelOpen{}, &amqp.QueueDeclare{Queue: "private", Exclusive: true},
		&amqp.QueueBind{Bind: amqp.Bind{Destination: "private", Source: "amq.fanout"}},
		&amqp.BasicConsume{Queue: "private"},
		&amqp.QueueDeclare{Queue: "private", Passive: true}, // waits until the consumer is stored
	} {
		ask(amqp.AppendMethod(nil, 1, m))
	}
}

// omits checks that a command succeeds without printing a text.
func (k *kafka) omits(command, text string) {
	k.Helper()
	if stdout := k.must("", strings.Fields(command)...); strings.Contains(stdout, text) {
		k.Errorf("balsa %s prints %q:\n%s", command, text, stdout)
	}
}

func TestExclusiveQueueStaysOnItsNode(t *testing.T) {
	t.Parallel()
	cluster := broker.Start(t, broker.Nodes(4), broker.AMQP())
	k := &kafka{T: t, brokers: cluster.Addresses()[1]}
	consumeExclusive(t, cluster.AMQP())
	k.says("", "queue describe private", "AMQP queue private in vhost /: exclusive", "1 active on node 1", "mailer")
	k.says("", "queue stats private -o json", `"workers": 1`)
	k.says("", "cluster status -o json", `"partitions": 0`)
	k.omits("cluster drain 1 --plan", "private")
	k.says("", "topic reassign private --replicas 3", "is an exclusive queue")
}

func TestRestoreOfRouting(t *testing.T) {
	t.Parallel()
	b := &backedUp{archive: t.TempDir()}
	cluster := broker.Start(t, broker.AMQP(), broker.Topic("ticks", 1),
		broker.Settings(func(c *config.Config) { c.ArchiveLocation, c.Backup = b.archive, true }))
	b.kafka = &kafka{T: t, brokers: cluster.Addresses()[0]}
	consumeExclusive(t, cluster.AMQP())
	b.do("import rabbitmq "+rabbitExport, "queue send private not-for-the-archive", "queue send shop--billing invoice")
	b.awaitBackup()
	if found := objects(t, b.archive, "", "not-for-the-archive"); len(found) > 0 {
		t.Errorf("the message of the exclusive queue is in %v", found)
	}
	restored := func(flags string, want ...string) *kafka {
		dir := t.TempDir()
		b.offline("restore --data-dir "+filepath.Join(dir, "1")+flags, cli.ExitOK, want...)
		return newBalsa(t, broker.Dir(dir))
	}
	whole := restored("")
	whole.says("", "queue describe shop--billing", "waiting 1", `policy: x-dead-letter-exchange="failed"`, "*.paid")
	whole.omits("topic list", "private")
	whole.omits("exchange list", "amq.fanout")

	part := restored(" --topics shop--billing", "the exchanges come back without the bindings of")
	part.says("", "exchange describe failed --vhost shop", "no bindings")
	part.says("", "import rabbitmq "+rabbitExport, "(6 new)")

	b.do("queue delete shop--billing --yes")
	b.awaitBackup()
	b.restore("--topics shop--billing", cli.ExitOK, "restored the declaration of queue 'billing' in vhost 'shop'")
	b.says("", "queue describe shop--billing", "waiting 1", `policy: x-dead-letter-exchange="failed"`, "*.paid")
}
