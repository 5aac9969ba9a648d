package amqp

import (
	"fmt"
	"testing"

	"balsa/server/metadata"
)

// Connections look only at the queues that have changed. Without a history, they look at all.
func TestTouchedBetween(t *testing.T) {
	created := func(n int) metadata.Record {
		id := metadata.TopicID{1, byte(n >> 8), byte(n)}
		return metadata.TopicCreated{Topic: metadata.Topic{ID: id, Name: fmt.Sprint("q", n)}}
	}
	for _, queues := range []int{10, 1000} {
		var records []metadata.Record
		for n := range queues {
			records = append(records, created(n))
		}
		before := metadata.NewImage().Apply(1, records)
		after := before.Apply(2, []metadata.Record{created(queues)})
		count := func(touched func(string) bool) (n int) {
			for name := range after.TopicsByName() {
				if touched(name) {
					n++
				}
			}
			return n
		}
		if n := count(touchedBetween(before, after)); n != 1 {
			t.Errorf("%d of %d queues are touched by a new one", n, queues)
		}
		if n := count(touchedBetween(metadata.NewImage(), after)); n != queues+1 {
			t.Errorf("without a history, %d of %d queues are touched", n, queues+1)
		}
	}
}
