//go:build rabbitmq

package amqp

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"balsa/internal/testenv"
	"balsa/protocol/amqp"
	"balsa/test/harness/amqpclient"
	"balsa/test/internal/amqpscript"
	"balsa/test/internal/rabbitmq"
)

// TestRabbitMQ checks that the transcripts hold RabbitMQ's answers. With -update it records the
// situations that fail, and plays them again.
func TestRabbitMQ(t *testing.T) {
	t.Parallel()
	all := load(t)
	b := broker(amqpscript.RabbitMQ, func() []string { return []string{rabbitmq.Start(t).Address} })
	forEach(t, all, func(s *amqpscript.Situation) error {
		if err := b.Play(s); err == nil || !testenv.Updating() {
			return err
		}
		if err := b.Record(s); err != nil {
			return err
		}
		return b.Play(s)
	})
	if testenv.Updating() {
		for _, file := range all {
			must(t, os.WriteFile(file.path, []byte(amqpscript.Format(file.situations)), 0o644))
		}
	}
}

// TestRabbitMQExport follows docs/moving.md from a running RabbitMQ. Afterwards both brokers route by
// the same binding, and apply the same policy.
func TestRabbitMQExport(t *testing.T) {
	t.Parallel()
	connect := func(address string) *amqpclient.Conn {
		return amqpclient.Connect(t, amqpclient.Options{Address: address, VHost: "/", User: "guest", Password: "guest"})
	}
	rabbit, file := rabbitmq.Start(t), filepath.Join(t.TempDir(), "definitions.json")
	rabbit.Control(t, "set_policy", "short", "^billing$", `{"max-length": 2}`)
	connect(rabbit.Address).Do(&amqp.ExchangeDeclare{Exchange: "orders", Type: "topic", Durable: true},
		&amqp.QueueDeclare{Queue: "billing", Durable: true}, amqpclient.Bind("orders", "billing", "paid.*"))
	rabbit.Control(t, "export_definitions", file)

	cluster, listeners := startBalsa(t)
	args := []string{"import", "rabbitmq", file, "--brokers", cluster.Addresses()[0]}
	if out, err := exec.CommandContext(t.Context(), cluster.Nodes[0].Argv[0], args...).CombinedOutput(); err != nil {
		t.Fatalf("import: %v\n%s", err, out)
	}
	for name, address := range map[string]string{amqpscript.RabbitMQ: rabbit.Address, amqpscript.Balsa: listeners[0]} {
		c, bodies := connect(address), []string{"dropped", "second", "third"}
		for _, body := range bodies {
			must(t, c.Publish(amqpclient.Message{Exchange: "orders", Key: "paid.eu", Body: body}))
		}
		if got := c.Drain("billing"); !slices.Equal(got, bodies[1:]) {
			t.Errorf("%s delivers %q, want %q", name, got, bodies[1:])
		}
	}
}
