package partition

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/config"
	"balsa/server/metadata"
)

// validateAs validates records for a client that may write only to the topic own.
func validateAs(t *testing.T, records []batch.Record, o batch.BuildOptions) (sent, stored batch.Batch, err error) {
	t.Helper()
	p := &Partition{slots: make(chan struct{}, 1), now: time.Now, resolver: metadata.NewResolver(new(config.Default()))}
	image := metadata.NewImage()
	image.SetTopic(&metadata.Topic{Name: "pay", Configs: map[string]string{"cleanup.policy": "ack"}})
	p.image = func() *metadata.Image { return image }
	p.config.Store(&metadata.TopicConfig{CleanupAck: true})
	if sent, err = batch.BuildRecords(records, o); err != nil {
		t.Fatal(err)
	}
	stored, _, err = p.validate(sent, &produceOptions{mayWrite: func(topic string) bool { return topic == "own" }})
	return sent, stored, err
}

func forged(value []byte, name, topic string) batch.Record {
	return batch.Record{Value: value, Headers: []batch.RecordHeader{{Key: []byte("null")}, {Key: []byte(name), Value: []byte(topic)}}}
}

func TestForgedLettersAreMarked(t *testing.T) {
	large := bytes.Repeat([]byte("x"), 1<<20) // is validated piece by piece if it is compressed
	mark := batch.RecordHeader{Key: []byte(queueing.UnverifiedHeader), Value: []byte("true")}
	for _, codec := range []batch.Codec{batch.CodecNone, batch.CodecGzip, batch.CodecSnappy, batch.CodecLZ4, batch.CodecZstd} {
		for i, poser := range []batch.Record{
			forged(nil, queueing.TopicHeader, "pay"), forged(large, queueing.QueueHeader, "pay"),
			forged(nil, queueing.GroupHeader, "pay"),
		} {
			t.Run(fmt.Sprint(codec, i), func(t *testing.T) {
				want := []batch.Record{{Key: []byte{}, Value: []byte("plain"), Timestamp: 7}, poser}
				o := batch.BuildOptions{Codec: codec, Transactional: true, Producer: &batch.Producer{ID: 3, Epoch: 4, Sequence: 5}}
				_, stored, err := validateAs(t, want, o)
				if err != nil {
					t.Fatal(err)
				}
				if h := stored.Header(); h.Codec() != codec || !h.IsTransactional() || h.ProducerID != 3 || h.ProducerEpoch != 4 || h.BaseSequence != 5 {
					t.Errorf("the header is %+v", h)
				}
				want[1].Headers = slices.Insert(slices.Clone(poser.Headers), 0, mark)
				var got []batch.Record
				all := stored.Records(batch.DefaultMaxInflate)
				defer all.Close()
				for all.Next() {
					got = append(got, cloneRecord(new(all.Record())))
				}
				if !reflect.DeepEqual(got, want) {
					t.Errorf("stored %.200v", fmt.Sprint(got))
				}
			})
		}
	}
}

func TestHonestLettersAreStoredAsSent(t *testing.T) {
	marked := forged(nil, queueing.TopicHeader, "pay")
	marked.Headers[0].Key = []byte(queueing.UnverifiedHeader)
	sent, stored, err := validateAs(t, []batch.Record{
		forged(nil, queueing.TopicHeader, "own"), forged(nil, queueing.GroupHeader, "billing"), marked,
	}, batch.BuildOptions{})
	if err != nil || &stored[0] != &sent[0] {
		t.Errorf("the batch is copied or refused: %v", err)
	}
}

func TestForgedLettersAreLimited(t *testing.T) {
	records := slices.Repeat([]batch.Record{{Headers: make([]batch.RecordHeader, 100_000)}}, 7)
	records = append(records, forged(nil, queueing.TopicHeader, "pay"))
	if _, _, err := validateAs(t, records, batch.BuildOptions{Codec: batch.CodecLZ4}); !errors.Is(err, batch.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}
