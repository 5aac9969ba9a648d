//go:build e2e

package backupcmd_test

import (
	"slices"
	"strings"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/amqp"
	"balsa/server/config"
	"balsa/test/harness/amqpclient"
)

func TestRestoreOfAMQPQueues(t *testing.T) {
	t.Parallel()
	b := &backedUp{archive: t.TempDir()}
	cluster := broker.Start(t, broker.AMQP(), broker.Topic("ticks", 1),
		broker.Settings(func(c *config.Config) { c.ArchiveLocation, c.Backup = b.archive, true }))
	b.Kafka = &clitest.Kafka{T: t, Brokers: cluster.Addresses()[0]}
	connect := func(c *broker.Cluster, vhost string) *amqpclient.Conn {
		return amqpclient.Connect(t, amqpclient.Options{
			Address: strings.TrimPrefix(c.AMQP(), "amqp://"), VHost: vhost, User: "guest", Password: "guest",
		})
	}
	declare := func(name, argument string, value any) *amqp.QueueDeclare {
		return &amqp.QueueDeclare{Queue: name, Durable: true, Arguments: amqp.Table{}.With(argument, value)}
	}
	restore := func(code cli.ExitCode, args []string, want ...string) string {
		t.Helper()
		stdout, stderr, got := b.Balsa("", append([]string{"restore", "--running", "--from", b.archive}, args...)...)
		return clitest.Expect(t, stdout, stderr, got, code, want...)
	}
	root, shop := connect(cluster, "/"), connect(cluster, "shop")
	check := func(c *amqpclient.Conn, q *amqp.QueueDeclare, want ...string) {
		t.Helper()
		if c.Do(q); !slices.Equal(c.Drain(q.Queue), want) {
			t.Errorf("%s lacks %q", q.Queue, want)
		}
	}
	publish := func(c *amqpclient.Conn, exchange, key, body string) {
		t.Helper()
		clitest.Succeed(t, c.Publish(amqpclient.Message{Exchange: exchange, Key: key, Body: body}))
	}

	mail := declare("mail: out", "x-message-ttl", int32(3600_000))
	urgent := declare("urgent", "x-max-priority", int32(5))
	journal, taken := declare("journal", "x-queue-type", "stream"), declare("taken", "x-max-length", int32(9))
	b.do("exchange create lasting --type direct", "exchange create changing --type direct",
		"exchange create passing --type topic --auto-delete", `policy set limit ^mail {"max-length":7}`)
	root.Do(mail, journal, taken, amqpclient.Bind("lasting", mail.Queue, "k"),
		amqpclient.Bind("passing", mail.Queue, "#"), amqpclient.Bind("changing", mail.Queue, "a b"),
		amqpclient.Bind("lasting", "journal", "j"))
	shop.Do(urgent, amqpclient.Bind("amq.direct", "urgent", "u"))
	publish(root, "lasting", "k", "old")
	publish(root, "lasting", "j", "old")
	publish(root, "", "taken", "old")
	publish(shop, "amq.direct", "u", "old")
	b.awaitBackup()

	dir := t.TempDir()
	stdout, stderr, code := clitest.Balsa(
		t, "", "restore", "--from", b.archive, "--topics", mail.Queue, "--data-dir", dir+"/1",
	)
	clitest.Expect(t, stdout, stderr, code, cli.ExitOK)
	check(connect(broker.Start(t, broker.AMQP(), broker.Dir(dir)), "/"), mail, "old")

	for _, q := range []string{mail.Queue, "journal", "taken"} {
		root.Do(&amqp.QueueDelete{Queue: q})
	}
	shop.Do(&amqp.QueueDelete{Queue: "urgent"})
	root.Do(taken)
	b.do("exchange delete changing -y", "exchange create changing --type fanout",
		`policy set limit ^mail {"max-length":8}`)
	b.awaitBackup()

	said := restore(cli.ExitOK, []string{"--topics", "mail: out,journal"}, "restored 2 bindings", "restored 1 binding",
		"restored exchange 'passing'", "has the type fanout now")
	follow(b.Kafka, said, "exchange bind")
	for exchange, key := range map[string]string{"lasting": "k", "passing": "any", "changing": ""} {
		publish(root, exchange, key, "new")
	}
	check(root, mail, "old", "new", "new", "new")
	if said := b.Must("", "queue", "describe", mail.Queue); !strings.Contains(said, "max-length=8") {
		t.Errorf("the queue does not follow the present policy:\n%s", said)
	}
	root.Do(journal)
	publish(root, "lasting", "j", "new")
	b.checkRecords("journal", "old new")

	// A copy gets the declaration, but not the messages of the original's exchanges.
	b.restore("--topics shop--urgent --rename outside", cli.ExitOK, "with --vhost shop, --rename stays in it")
	said = b.restore("--vhost shop --topics urgent --rename copy", cli.ExitOK, "it is a copy")
	b.restore("--vhost shop --topics urgent", cli.ExitOK)
	publish(shop, "amq.direct", "u", "new")
	follow(b.Kafka, said, "exchange bind")
	publish(shop, "amq.direct", "u", "both")
	check(shop, urgent, "old", "new", "both")
	check(shop, declare("copy", "x-max-priority", int32(5)), "old", "both")
	b.restore("--vhost shop --topics urgent", cli.ExitFailed, "exists")

	// The program has declared its queue anew.
	said = b.restore("--topics taken", cli.ExitFailed, "exists")
	follow(b.Kafka, said, "queue delete", "--yes")
	b.restore("--topics taken", cli.ExitOK)
	check(root, taken, "old")
}
