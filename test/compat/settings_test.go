//go:build compat

package compat

import (
	"encoding/json"
	"testing"

	"balsa/protocol/amqp"
	queues "balsa/protocol/queue"
	"balsa/test/fixture"
	"balsa/test/harness"
)

// Release 0.5 has written arguments, policies and alterations into the same configs. Their values hold
// through a rolling upgrade, and an alteration then survives a policy.
func TestSettingsOfRelease05(t *testing.T) {
	t.Parallel()
	u := &upgrade{fixture.New(t, fixture.Options{Name: "compat"}), build(t, "0.5"), current(t)}
	u.Use("", harness.Options{Nodes: 3, Binary: u.release.binary, AMQP: true, Flags: []string{"--log-level", "warn"}})
	c := u.connect("/")
	for _, name := range []string{"plain", "altered", "lifted", "capped", "brief", "mixed"} {
		c.Do(&amqp.QueueDeclare{Queue: name, Durable: true, Arguments: table("x-max-length", int32(5))})
	}
	c.Drop()
	u.old("policy", "set", "p", "^(plain|altered)$", `{"max-length": 4}`)
	u.old("policy", "set", "cap", "^capped$", `{"max-length": 3}`, "--operator")
	u.old("policy", "set", "ttl", "^brief$", `{"message-ttl": 1000}`)
	u.old("queue", "alter", "altered", "--max-messages", "7", "--max-deliveries", "2")
	u.old("queue", "alter", "lifted", "--max-messages", "none")
	u.old("queue", "alter", "capped", "--max-messages", "100")
	u.old("queue", "alter", "brief", "--ttl", "1h")
	want := map[[2]string]string{
		{"plain", "max-messages"}: "4 policy", {"altered", "max-messages"}: "7 altered",
		{"altered", "max-deliveries"}: "2 altered", {"lifted", "max-messages"}: "unlimited altered",
		{"capped", "max-messages"}: "100 altered", {"brief", "ttl"}: "1 second policy",
		{"mixed", "max-messages"}: "9 altered",
	}
	check := func() {
		t.Helper()
		for of, value := range want {
			if got := u.setting(u.new, of[0], of[1]); got.Value+" "+got.Source != value {
				t.Errorf("%s: got %+v, want %s", of, got, value)
			}
		}
	}
	replaceAll(u.Fixture, build(t, lastVersion(t)).binary)
	for _, node := range u.Cluster.Nodes {
		replace(u.Fixture, node, u.binary)
		u.new("queue", "alter", "mixed", "--max-messages", "9")
	}
	check()

	u.awaitLevels(false)
	u.new("policy", "set", "all", "^(plain|altered|lifted|mixed)$", `{"max-length": 1}`, "--operator")
	u.new("policy", "delete", "all", "--operator")
	check()

	u.new("queue", "alter", "altered", "--max-messages", "")
	u.new("policy", "delete", "ttl")
	want[[2]string{"altered", "max-messages"}], want[[2]string{"brief", "ttl"}] = "4 policy", "1 hour altered"
	check()
}

// setting returns a setting of a queue, as a command describes it.
func (u *upgrade) setting(balsa func(...string) string, name, flag string) queues.Setting {
	var setup queues.Setup
	u.Must(json.Unmarshal([]byte(balsa("queue", "describe", name, "-o", "json")), &setup))
	for _, s := range append(setup.Settings, setup.Groups[0].Settings...) {
		if s.Name == flag {
			return s
		}
	}
	return queues.Setting{}
}
