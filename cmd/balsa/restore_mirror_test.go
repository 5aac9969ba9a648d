package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/mirroring"
	"balsa/server/config"
	"balsa/test/harness/mirrorclient"
)

// rawMirror returns a client of a topic, which asks one node.
func (k *kafka) rawMirror(topic string, node int) mirrorclient.Topic {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.brokers))
	succeed(k.T, err)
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
	m := b.rawMirror("m", 1)
	succeed(t, m.Create(1))
	awaitState(m)
	succeed(t, m.Produce(&mirroring.Write{Start: 5e9}, mirrorclient.Record(5e9, -1, "a")))
	b.awaitBackup()
	succeed(t, m.Produce(&mirroring.Write{End: 5e9 + 1}, mirrorclient.Record(1e10, 0, "aborted"),
		mirrorclient.Marker(1e10+1, 0, false), mirrorclient.Record(2e10, 1, "open")))
	want := awaitState(m)
	b.awaitBackup()
	stdout, stderr, code := b.balsa("new\n", "produce", "m")
	expect(t, stdout, stderr, code, cli.ExitFailed, "topic m is a mirror", "balsa mirror promote")

	goesOn := func(k *kafka) {
		t.Helper()
		m := k.rawMirror("m", 1)
		if got := awaitState(m); got != want {
			t.Errorf("state %+v, want %+v", got, want)
		}
		succeed(t, m.Produce(&mirroring.Write{End: want.End}, mirrorclient.Marker(want.End, 1, true)))
		k.checkCommitted("m", "a open")
	}
	dir := t.TempDir()
	b.offline("restore --data-dir "+dir+"/1", cli.ExitOK) // a mirror has no retention
	goesOn(newBalsa(t, broker.Settings(func(c *config.Config) { c.DataDir = dir + "/1" })))

	b.restore("--topics m --rename other --topic-config retention.ms=-1", cli.ExitOK)
	b.must("new\n", "produce", "other")
	if b.checkCommitted("other", "a new"); b.rawMirror("other", 1).Describe() != nil {
		t.Error("the topic with another name is a mirror")
	}

	b.do("topic delete m --yes")
	b.awaitBackup()
	b.restore("--topics m", cli.ExitOK)
	goesOn(b.kafka)
}

func (k *kafka) checkCommitted(topic, want string) {
	k.Helper()
	got := k.must("", "consume", "--exit", "--committed", topic)
	if got = strings.Join(strings.Fields(got), " "); got != want {
		k.Errorf("%s has %q, want %q", topic, got, want)
	}
}
