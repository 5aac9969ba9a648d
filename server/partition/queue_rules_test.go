package partition

import (
	"errors"
	"testing"

	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

func TestFullQueueAcceptsARetry(t *testing.T) {
	for _, deduplication := range []string{"none", "content"} {
		f := newQueue(t, map[string]string{
			queueing.ConfigMaxMessages: "1", queueing.ConfigOverflow: queueing.RejectPublish,
			"queue.deduplication": deduplication,
		}, nil)
		f.manager.CaughtUp()
		send := func(sequence int32, text string) error {
			options := batch.BuildOptions{Producer: &batch.Producer{ID: 7, Sequence: sequence}}
			b, err := batch.BuildRecords([]batch.Record{value(text)}, options)
			f.must(err)
			a, err := f.partition().Produce(Sender{}, b, nil)
			if err == nil {
				_, err = a.Wait(t.Context())
			}
			return err
		}
		f.must(send(0, "a"))
		if err := send(1, "b"); !errors.Is(err, kafkaerr.QueueFull) {
			t.Fatalf("a second message: %v", err)
		}
		f.must(send(0, "a"))
		first := f.receive("m", 9)
		f.must(send(1, "b"))
		if second := f.receive("m", 9); len(first) != 1 || len(second) != 1 {
			t.Errorf("got %v and %v", first, second)
		}
	}
}
