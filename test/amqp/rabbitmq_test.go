//go:build rabbitmq

package amqp

import (
	"os"
	"testing"

	"balsa/internal/testenv"
	"balsa/test/internal/amqpscript"
	"balsa/test/internal/rabbitmq"
)

// TestRabbitMQ checks that the transcripts hold RabbitMQ's answers. With -update it records the
// situations that fail, and plays them again.
func TestRabbitMQ(t *testing.T) {
	t.Parallel()
	all := load(t)
	b := broker(amqpscript.RabbitMQ, func() []string { return []string{rabbitmq.Start(t)} })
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
