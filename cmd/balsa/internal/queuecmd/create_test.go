package queuecmd

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/kafkaerr"
)

func TestHintForAQueueAtKafka(t *testing.T) {
	refused := kafkaerr.Explained(kerr.InvalidConfig,
		"Invalid value ack for configuration cleanup.policy: String must be one of: compact, delete")
	hint, _ := cli.Explain((&CreateCmd{}).explain(t.Context(), nil, refused))
	if !strings.Contains(hint, "Apache Kafka has no queues") {
		t.Errorf("hint: %s", hint)
	}
}
