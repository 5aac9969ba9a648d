package exchangecmd_test

import (
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
)

func TestExclusiveQueueStaysOnItsNode(t *testing.T) {
	t.Parallel()
	cluster := broker.Start(t, broker.Nodes(4), broker.AMQP())
	k := &clitest.Kafka{T: t, Brokers: cluster.Addresses()[1]}
	clitest.ConsumeExclusive(t, cluster.AMQP())
	k.Says("", "queue describe private", "AMQP queue private in vhost /: exclusive", "1 active on node 1", "mailer")
	k.Says("", "queue stats private -o json", `"workers": 1`)
	k.Says("", "cluster status -o json", `"partitions": 0`)
	k.Omits("cluster drain 1 --plan", "private")
	k.Says("", "topic reassign private --replicas 3", "is an exclusive queue")
}
