//go:build queue

package queue

import (
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	client "balsa/protocol/queue"
)

// TestRepeats sends every message several times while nodes are killed: over two connections at
// once, and again later. The queue stores each message once, and every answer names the same place.
func TestRepeats(t *testing.T) {
	s := newSuite(t)
	s.createQueue(*partitions, "queue.deduplication=id")
	faulting, killed := s.killNodes()
	var mu sync.Mutex
	places := map[string]Place{} // by value; guarded by mu
	var senders sync.WaitGroup
	for sender := range 8 {
		r := &repeater{suite: s, id: fmt.Sprint(sender)}
		for i := range r.clients {
			r.clients[i] = s.NewClient(s.Brokers, r.options(i)...)
		}
		senders.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-faulting:
					return
				default:
				}
				value := fmt.Sprint(r.id, "-", n)
				place, err := r.send(value)
				if err == nil && n > 100 { // one that was stored by an earlier leader, perhaps
					old := fmt.Sprint(r.id, "-", n-100)
					mu.Lock()
					want := places[old]
					mu.Unlock()
					var again Place
					if again, err = r.send(old); err == nil && again != want {
						err = fmt.Errorf("%s is at %v, and was at %v", old, again, want)
					}
				}
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				places[value] = place
				mu.Unlock()
			}
		})
	}
	senders.Wait()
	s.Must(killed.err)
	last := s.NewClient(s.Brokers, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range int32(*partitions) { // Read needs a record at the end of each partition, which may be a hole
		r, err := last.ProduceSync(s.Within(timeout), &kgo.Record{
			Partition: p, Value: fmt.Append(nil, "end", p),
		}).First()
		s.Must(err)
		places[string(r.Value)] = Place{p, r.Offset}
	}
	stored := 0
	s.Must(s.Read(s.Within(timeout), topic, func(r *kgo.Record) {
		stored++
		if want, here := places[string(r.Value)], (Place{r.Partition, r.Offset}); want != here {
			t.Errorf("%s is at %v, its sender was told %v", r.Value, here, want)
		}
	}))
	if stored != len(places) {
		t.Errorf("%d messages were sent, and %d stored", len(places), stored)
	}
	t.Logf("%d messages, %d nodes killed", stored, len(killed.at))
}

// repeater sends messages over two connections, one of which numbers its batches.
type repeater struct {
	*suite

	id      string
	clients [2]*kgo.Client
}

func (*repeater) options(i int) []kgo.Opt {
	options := []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(client.Partitioner()),
		kgo.ProducerLinger(0), kgo.RecordDeliveryTimeout(timeout),
	}
	if i == 0 {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	return options
}

// send sends a message over both connections, and returns its place.
func (r *repeater) send(value string) (Place, error) {
	var results [2]kgo.ProduceResults
	var both sync.WaitGroup
	for i, c := range r.clients {
		both.Go(func() {
			record := &kgo.Record{Value: []byte(value), Headers: []kgo.RecordHeader{client.DeduplicationID(value)}}
			results[i] = c.ProduceSync(r.Context(), record)
		})
	}
	both.Wait()
	var places [2]Place
	for i, result := range results {
		if err := result.FirstErr(); err != nil {
			return Place{}, fmt.Errorf("send %s: %w", value, err)
		}
		places[i] = Place{result[0].Record.Partition, result[0].Record.Offset}
	}
	if places[0] != places[1] {
		return Place{}, fmt.Errorf("%s is at %v and at %v", value, places[0], places[1])
	}
	return places[0], nil
}
