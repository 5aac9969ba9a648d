package backupcmd_test

import (
	"path/filepath"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

func TestRestoreOfRouting(t *testing.T) {
	t.Parallel()
	b := &backedUp{archive: t.TempDir()}
	cluster := broker.Start(t, broker.AMQP(), broker.Topic("ticks", 1),
		broker.Settings(func(c *config.Config) { c.ArchiveLocation, c.Backup = b.archive, true }))
	b.Kafka = &clitest.Kafka{T: t, Brokers: cluster.Addresses()[0]}
	clitest.ConsumeExclusive(t, cluster.AMQP())
	b.do(
		"import rabbitmq "+clitest.RabbitExport, "queue send private not-for-the-archive",
		"queue send shop--billing invoice",
	)
	b.awaitBackup()
	if found := objects(t, b.archive, "", "not-for-the-archive"); len(found) > 0 {
		t.Errorf("the message of the exclusive queue is in %v", found)
	}
	restored := func(flags string, want ...string) *clitest.Kafka {
		dir := t.TempDir()
		b.offline("restore --data-dir "+filepath.Join(dir, "1")+flags, cli.ExitOK, want...)
		return clitest.NewBalsa(t, broker.Dir(dir))
	}
	whole := restored("")
	whole.Says("", "queue describe shop--billing", "waiting 1", `policy: x-dead-letter-exchange="failed"`, "*.paid")
	whole.Omits("topic list", "private")
	whole.Omits("exchange list", "amq.fanout")

	part := restored(" --topics shop--billing", "the exchanges come back without the bindings of")
	part.Says("", "exchange describe failed --vhost shop", "no bindings")
	part.Says("", "import rabbitmq "+clitest.RabbitExport, "(6 new)")

	b.do("queue delete shop--billing --yes")
	b.awaitBackup()
	b.restore("--topics shop--billing", cli.ExitOK, "restored the declaration of queue 'billing' in vhost 'shop'")
	b.Says("", "queue describe shop--billing", "waiting 1", `policy: x-dead-letter-exchange="failed"`, "*.paid")
}
