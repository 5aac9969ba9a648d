package partition

import (
	"slices"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

func TestEachRecordGetsThePolicysTTL(t *testing.T) {
	image := metadata.NewImage()
	image.Routing = image.Routing.Apply(routing.Change{Entry: &routing.Queue{
		Name: routing.Name{VHost: "/", Name: "q"}, Policy: amqp.Table{}.With(routing.ArgMessageTTL, int64(50)),
	}})
	p := &Partition{Topic: "q", slots: make(chan struct{}, 1), now: time.Now}
	p.image = func() *metadata.Image { return image }
	p.config.Store(&metadata.TopicConfig{CleanupAck: true})
	records := []batch.Record{{}}
	for _, own := range []string{"7", "99", "soon"} {
		header := batch.RecordHeader{Key: []byte(queueing.TTLHeader), Value: []byte(own)}
		records = append(records, batch.Record{Headers: []batch.RecordHeader{header}})
	}
	sent, err := batch.BuildRecords(records, batch.BuildOptions{Codec: batch.CodecZstd})
	if err != nil {
		t.Fatal(err)
	}
	opts := produceOptions{maxBytes: len(sent)}
	stored, _, err := p.validate(sent, &opts)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	all := stored.Records(batch.DefaultMaxInflate)
	defer all.Close()
	for all.Next() {
		for _, h := range all.Record().Headers {
			got = append(got, string(h.Value))
		}
	}
	if want := []string{"50", "7", "50", "50"}; !slices.Equal(got, want) || !opts.policyTTL {
		t.Errorf("got %q, want %q; the leader is told of them: %v", got, want, opts.policyTTL)
	}
}
