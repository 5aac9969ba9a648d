package partition

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
)

func TestOneQueueLeavesRoomForIDs(t *testing.T) {
	f := newDeduplicated(t, "id")
	ids := f.manager.ledgers.ids
	ids.SetLimit(6)
	ids.Add(bounds.Queue("other"), 100) // as after a failover
	f.sendOnce(nil, message("1", "a"))
	ids.Add(bounds.Queue("other"), -100)
	for i := 2; i <= 5; i++ {
		f.sendOnce(nil, message(fmt.Sprint(i), "a"))
	}
	b, err := batch.BuildRecords([]batch.Record{message("6", "a")}, batch.BuildOptions{})
	f.must(err)
	if _, err := f.produce(b); !errors.Is(err, kerr.PolicyViolation) || !ids.Fits(bounds.Queue("other"), 1) {
		t.Errorf("the last id of the node: %v", err)
	}
}

func TestLimitOnProducers(t *testing.T) {
	f := newDeduplicated(t, "none")
	producers := f.manager.ledgers.producers
	producers.SetLimit(2)
	send := func(id int64, sequence int32) error {
		by := &batch.Producer{ID: id, Sequence: sequence}
		b, err := batch.BuildRecords([]batch.Record{value("v")}, batch.BuildOptions{Producer: by})
		f.must(err)
		_, err = f.produce(b)
		return err
	}
	f.must(errors.Join(send(1, 0), send(2, 0), send(1, 1)))
	if err := send(3, 0); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("one producer too many: %v", err)
	}
	f.must(f.partition().sweep(f.manager.Now(), 0)) // it forgets them
	f.must(send(3, 0))
	if f.stop(); producers.Held("") != 0 {
		t.Errorf("%d producers are counted after the end", producers.Held(""))
	}
}
