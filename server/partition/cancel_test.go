package partition

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

func TestCancelSaysThatAFreedMessageIsDone(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.delayedJob()
		f.pass(100, group)
		f.tend()
		f.wantFreed(true)
		for _, offset := range []log.Offset{1, 200, 400} {
			_, err := cancelRecord(f.partition().Delivery(), group, offset)
			if err == nil || !strings.Contains(err.Error(), "is done") {
				f.t.Errorf("offset %d: %v", offset, err)
			}
		}
	})
}

func TestCancelBehindAnOpenTransactionIsWorthAnotherAttempt(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.isolation.level": "read_committed"})
	f.mustSend(transactional(t, 7, 0, 0, "open"))
	f.enqueue(value("behind"))
	if _, err := cancelRecord(f.partition().Delivery(), group, 1); !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("during the transaction: %v", err)
	}
	f.mustMark(Marker{ProducerID: 7, Commit: true})
	if _, err := cancelRecord(f.partition().Delivery(), group, 1); err != nil {
		t.Errorf("after the transaction: %v", err)
	}
}

func cancelRecord(e *delivery.Engine, group string, o log.Offset) (*delivery.Decision, error) {
	return e.Acknowledge(delivery.AcknowledgeArgs{Group: group, Cancel: true, Acks: []share.Ack{{First: o, Last: o}}})
}
