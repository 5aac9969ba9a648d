package backupcmd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/rules/mirroring"
	"balsa/server/config"
	"balsa/test/harness/mirrorclient"
)

// rawMirror returns a client of a topic, which asks one node.
func rawMirror(k *clitest.Kafka, topic string, node int) mirrorclient.Topic {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Brokers))
	clitest.Succeed(k.T, err)
	k.Cleanup(client.Close)
	return mirrorclient.Topic{TB: k.T, Client: client.Broker(node), Name: topic}
}

// awaitState returns the state of a mirror, as soon as its partition has a leader.
func awaitState(m mirrorclient.Topic) mirroring.State {
	for poll := time.Tick(50 * time.Millisecond); ; <-poll {
		if s, err := m.State(); err == nil {
			return s
		}
	}
}

func TestRestoreOfAMirror(t *testing.T) {
	b := newBackedUp(t)
	m := rawMirror(b.Kafka, "m", 1)
	clitest.Succeed(t, m.Create(1))
	awaitState(m)
	clitest.Succeed(t, m.Produce(&mirroring.Write{Start: 5e9}, mirrorclient.Record(5e9, -1, "a")))
	b.awaitBackup()
	clitest.Succeed(t, m.Produce(&mirroring.Write{End: 5e9 + 1}, mirrorclient.Record(1e10, 0, "aborted"),
		mirrorclient.Marker(1e10+1, 0, false), mirrorclient.Record(2e10, 1, "open")))
	want := awaitState(m)
	b.awaitBackup()
	stdout, stderr, code := b.Balsa("new\n", "produce", "m")
	clitest.Expect(t, stdout, stderr, code, cli.ExitFailed, "topic m is a mirror", "balsa mirror promote")

	goesOn := func(k *clitest.Kafka) {
		t.Helper()
		m := rawMirror(k, "m", 1)
		if got := awaitState(m); got != want {
			t.Errorf("state %+v, want %+v", got, want)
		}
		clitest.Succeed(t, m.Produce(&mirroring.Write{End: want.End}, mirrorclient.Marker(want.End, 1, true)))
		checkCommitted(k, "m", "a open")
	}
	dir := t.TempDir()
	b.offline("restore --data-dir "+dir+"/1", cli.ExitOK) // a mirror has no retention
	goesOn(clitest.NewBalsa(t, broker.Settings(func(c *config.Config) { c.DataDir = dir + "/1" })))

	b.restore("--topics m --rename other --topic-config retention.ms=-1", cli.ExitOK)
	b.Must("new\n", "produce", "other")
	if checkCommitted(b.Kafka, "other", "a new"); rawMirror(b.Kafka, "other", 1).Describe() != nil {
		t.Error("the topic with another name is a mirror")
	}

	b.do("topic delete m --yes")
	b.awaitBackup()
	b.restore("--topics m", cli.ExitOK)
	goesOn(b.Kafka)
}

func checkCommitted(k *clitest.Kafka, topic, want string) {
	k.Helper()
	got := k.Must("", "consume", "--exit", "--committed", topic)
	if got = strings.Join(strings.Fields(got), " "); got != want {
		k.Errorf("%s has %q, want %q", topic, got, want)
	}
}
