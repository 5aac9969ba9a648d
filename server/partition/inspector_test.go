package partition

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/raft"
	"balsa/server/metadata"
)

func headed(name, value string) batch.Record {
	return batch.Record{Value: []byte(value), Headers: []batch.RecordHeader{{Key: []byte(name), Value: []byte(value)}}}
}

// sendFrom produces records as the client "app", and returns the lines that it causes in the log.
func (f *fixture) sendFrom(codec batch.Codec, records ...batch.Record) (logged string, err error) {
	f.t.Helper()
	b, err := batch.BuildRecords(records, batch.BuildOptions{Codec: codec})
	f.must(err)
	var lines strings.Builder
	p := f.partition()
	defer func(logger *slog.Logger) { p.logger = logger }(p.logger)
	p.logger = slog.New(slog.NewTextHandler(&lines, nil))
	a, err := p.Produce(Sender{Client: "app"}, b, nil)
	if err == nil {
		_, err = a.Wait(f.t.Context())
	}
	return lines.String(), err
}

func TestQueueRefusesAnInvalidDelay(t *testing.T) {
	f := newQueue(t, nil, nil)
	for i, codec := range []batch.Codec{batch.CodecNone, batch.CodecGzip} {
		logged, err := f.sendFrom(codec, value("a"), headed("balsa.delay.ms", "24h"), headed("balsa.delay.ms", "5"))
		refused, ok := errors.AsType[*RecordErrors](err)
		if !ok || !errors.Is(err, kerr.InvalidRecord) || len(refused.Records) != 1 || refused.Records[0].Index != 1 {
			t.Fatalf("%v: %v", codec, err)
		}
		if first := i == 0; strings.Contains(logged, "client=app") != first {
			t.Errorf("refusal %d logged %q", i, logged)
		}
	}
	_, err := f.sendFrom(batch.CodecNone, headed("balsa.delay.ms", "86400000.0"),
		headed("balsa.deliver.at", "2023-11-16T00:00:00Z"))
	f.must(err)
	f.acquireNone()
}

func TestHeadersThatAreOnlyLogged(t *testing.T) {
	for _, c := range []struct {
		configs     map[string]string
		name, value string
		logged      string
	}{
		{map[string]string{"queue.invalid.headers": "ignore"}, "balsa.priority", "urgent", "storing messages"},
		{map[string]string{"cleanup.policy": "delete"}, "balsa.delay.ms", "24h", "no queue"},
		{nil, "Balsa.Delay", "5", "want balsa.delay.ms"},
	} {
		record := headed(c.name, c.value)
		f := newQueue(t, c.configs, nil)
		record.Timestamp = f.clock().UnixMilli()
		if logged, err := f.sendFrom(batch.CodecNone, record); err != nil || !strings.Contains(logged, c.logged) {
			t.Errorf("%s=%s: %v, logged %q", c.name, c.value, err, logged)
		}
	}
}

func TestFifoNameWithoutItsRulesIsLogged(t *testing.T) {
	ordered := map[string]string{"share.ordering": "key"}
	for _, c := range []struct {
		name, deduplication string
		group               map[string]string
		want                bool
	}{
		{"t", "none", nil, false},
		{"t.fifo", "id", ordered, false},
		{"t.fifo", "none", ordered, true},
		{"t.fifo", "id", nil, true},
		{"t.fifo", "id", map[string]string{keylimit.ConfigRate: "1/1s"}, true},
	} {
		f := newQueue(t, map[string]string{"queue.deduplication": c.deduplication}, c.group)
		f.stop()
		f.image.TopicByID(topicID).Name = c.name
		f.start()
		logged, err := f.sendFrom(batch.CodecNone, keyed("k", "v"))
		if err != nil || strings.Contains(logged, "balsa queue alter") != c.want {
			t.Errorf("%+v: %v, logged %q", c, err, logged)
		}
	}
}

func TestDeadLetterKeepsAnInvalidPriority(t *testing.T) {
	f := newQueue(t, nil, nil)
	b, err := batch.BuildRecords([]batch.Record{headed("balsa.priority", "urgent")}, batch.BuildOptions{})
	f.must(err)
	a, err := f.partition().ProduceDeadLetters(b)
	f.must(err)
	_, err = a.Wait(t.Context())
	f.must(err)
}

func TestMisplacedKeys(t *testing.T) {
	for _, c := range []struct {
		group map[string]string
		want  int64
	}{
		{nil, 0},
		{map[string]string{"share.fair": "true", keylimit.ConfigRate: "none"}, 0},
		{map[string]string{keylimit.ConfigRate + ".for.x": "1/1s"}, 1},
		{map[string]string{"share.ordering": "key"}, 1},
	} {
		f := newQueue(t, nil, c.group)
		topic := f.image.TopicByID(topicID)
		topic.Partitions = append(topic.Partitions, metadata.Partition{Replicas: []raft.NodeID{2}})
		// With two partitions, murmur2 puts "a" into partition 0 and "d" into partition 1.
		run := batch.Record{Key: []byte("d"), Headers: []batch.RecordHeader{{Key: []byte("balsa.schedule.name")}}}
		logged, err := f.sendFrom(batch.CodecZstd, batch.Record{Key: []byte("a")}, run, batch.Record{Key: []byte("d")})
		f.must(err)
		got := f.partition().Misplaced()
		if (got != nil) != (c.want > 0) || got != nil && (got.Keys != c.want || got.Client != "app") ||
			strings.Contains(logged, "murmur2_random") != (c.want > 0) {
			t.Errorf("%v: %+v, logged %q", c.group, got, logged)
		}
		if f.advance(misplacedLife); f.partition().Misplaced() != nil {
			t.Errorf("%v: still reported after a day", c.group)
		}
	}
}
