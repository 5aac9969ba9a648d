package mirror

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestWritesShareARequestUpToItsSize(t *testing.T) {
	var writes []*write
	for _, size := range []int{requestBytes - 1, 1, 1, requestBytes + 1, 0, 0} {
		writes = append(writes, &write{batches: make([]byte, size)})
	}
	var lengths []int
	for request := range inRequests(writes) {
		lengths = append(lengths, len(request))
	}
	if got := fmt.Sprint(lengths); got != "[2 1 1 2]" {
		t.Errorf("the requests have %s writes", got)
	}
}

func TestWriteFailsWithItsEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := partition{topic: &topic{name: "t"}}
		first, second := &write{partition: p, done: make(chan struct{})}, &write{partition: p}
		go New(Config{}).sendAfter(t.Context(), []*write{second}, map[partitionKey]*write{p.key(): first})
		synctest.Wait() // it has no client, so it would panic if it sent anything
		first.err = errNoAnswer
		close(first.done)
		if synctest.Wait(); !errors.Is(second.err, errNoAnswer) {
			t.Errorf("the second write ends with %v", second.err)
		}
	})
}

// TestLargeFetchesAreWrittenInSeveralRequests loses some requests and answers, so that later writes find
// their earlier ones failed.
func TestLargeFetchesAreWrittenInSeveralRequests(t *testing.T) {
	withBalsa(t, func(w *world) {
		const partitions, each = 5, 8
		w.create(w.source, "t", partitions)
		value := make([]byte, 250_000) // a record has it twice
		for i := range int32(partitions * each) {
			rand.Read(value)
			w.produce(w.source, "t", i%partitions, string(value))
		}
		requests := 0
		w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) {
			if key != kmsg.Produce {
				return true, true
			}
			requests++
			return requests != 3, requests != 5
		})
		w.copyOnce()
		if w.setFilter(nil); requests <= 5 {
			w.Errorf("it has sent only %d requests: the test proves too little", requests)
		}
		for i := range int32(partitions) {
			if got := w.read(targetAddress, "t", i); !slices.Equal(got, w.read(sourceAddress, "t", i)) {
				w.Errorf("the %d records of partition %d are not the source's", len(got), i)
			}
		}
	})
}
