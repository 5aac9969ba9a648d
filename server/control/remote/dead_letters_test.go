package remote

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// lettersTo returns a writer for the topic "dead", whose leader is another node.
func lettersTo(leader func(batch.Batch) error) *DeadLetters {
	image := metadata.NewImage()
	image.SetTopic(&metadata.Topic{
		ID: metadata.TopicID{1}, Name: "dead", Partitions: make([]metadata.Partition, 1),
	})
	var network peertest.Network
	peer.Handle(network.Node(2), deadLettersService, func(_ context.Context, _ raft.NodeID, req deadLetterRequest) (peer.Errors, error) {
		return peer.Errors{leader(req.batch)}, nil
	})
	return &DeadLetters{Config: Config{
		Peers: network.Node(1), Image: func() *metadata.Image { return image }, Logger: slog.New(slog.DiscardHandler),
		Leader: func(metadata.TopicID, int32) raft.Leadership { return raft.Leadership{Leader: 2} },
	}}
}

// If a dead-letter topic takes only small batches, dead letters are split into more batches.
func TestDeadLettersOfASmallTopic(t *testing.T) {
	const limit = 1000
	var got []string
	l := lettersTo(func(b batch.Batch) error {
		if len(b) > limit {
			return kerr.MessageTooLarge
		}
		r := b.Records(batch.DefaultMaxInflate)
		defer r.Close()
		for r.Next() {
			got = append(got, string(r.Record().Key))
		}
		return r.Err()
	})
	var records []batch.Record
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		records = append(records, batch.Record{Key: []byte(key), Value: make([]byte, 400)})
	}
	records[3].Value = make([]byte, 2*limit) // its dead letter has no record
	if n, err := l.WriteDeadLetters(
		t.Context(), "dead", metadata.TopicPartition{}, records,
	); err != nil ||
		n != len(records) {
		t.Fatal(n, err)
	}
	want := []string{"a", "b", "c", "", "e"}
	if len(got) != len(want) {
		t.Fatalf("written: %q", got)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("written: %q, want %q", got, want)
		}
	}
}

func TestDeadLettersFit(t *testing.T) {
	record := func(n int) batch.Record { return batch.Record{Value: make([]byte, n)} }
	for _, c := range []struct {
		records []batch.Record
		want    int
	}{
		{[]batch.Record{record(1), record(1)}, 2},
		{[]batch.Record{record(maxBatchBytes), record(1)}, 1},
		{[]batch.Record{record(2 * maxBatchBytes), record(1)}, 1},
		{[]batch.Record{record(maxBatchBytes - 1), record(1), record(1)}, 2},
	} {
		if got := firstBatch(c.records); got != c.want {
			t.Errorf("%d of %d records fit, not %d", got, len(c.records), c.want)
		}
	}
	big := batch.Record{Value: make([]byte, 10), Headers: []batch.RecordHeader{
		{Key: []byte("__dlq.errors.offset"), Value: []byte("7")},
		{Key: []byte("trace"), Value: make([]byte, maxKeptHeader+1)},
	}}
	small := truncated(big)
	if small.Value != nil || len(small.Headers) != 2 || string(small.Headers[1].Value) != "7" {
		t.Errorf("truncated to %+v", small)
	}
}

// A compacted topic takes only records with a key. A letter that is also too large gets both
// changes.
func TestDeadLettersOfACompactedTopic(t *testing.T) {
	var marks []string
	l := lettersTo(func(b batch.Batch) error {
		r := b.Records(batch.DefaultMaxInflate)
		defer r.Close()
		switch r.Next(); {
		case r.Record().Key == nil:
			return kerr.InvalidRecord
		case len(b) > 1000:
			return kerr.MessageTooLarge
		}
		for _, h := range r.Record().Headers {
			marks = append(marks, string(h.Key))
		}
		return nil
	})
	n, err := l.WriteDeadLetters(
		t.Context(), "dead", metadata.TopicPartition{},
		[]batch.Record{{Value: make([]byte, 2000)}, {Key: []byte("k")}},
	)
	want := []string{queueing.KeylessHeader, queueing.TruncatedHeader}
	if n != 2 || err != nil || !slices.Equal(marks, want) {
		t.Errorf("%d written, %v; headers %q, want %q", n, err, marks, want)
	}
	l = lettersTo(func(batch.Batch) error { return kerr.MessageTooLarge })
	if n, err := l.WriteDeadLetters(
		t.Context(), "dead", metadata.TopicPartition{}, make([]batch.Record, 3),
	); n != 0 ||
		!errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("a topic that takes nothing: %d written, %v", n, err)
	}
}
