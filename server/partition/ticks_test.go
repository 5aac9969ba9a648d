package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/schedule"
	"balsa/log/batch"
)

func (f *fixture) sendTick(producer int64, minute int64) error {
	id := batch.RecordHeader{Key: []byte(schedule.IDHeader), Value: []byte("same")}
	a, err := f.partition().ProduceTick(producer, time.Unix(60*minute, 0), batch.Record{Timestamp: f.clock().UnixMilli(), Headers: []batch.RecordHeader{id}})
	if err == nil {
		_, err = a.Wait(f.t.Context())
	}
	return err
}

func TestTickIsStoredOnce(t *testing.T) {
	for _, configs := range []map[string]string{{"cleanup.policy": "ack"}, {"cleanup.policy": "ack", "queue.deduplication": "id"}} {
		f, producer := newFixture(t, configs), schedule.Producer("nightly", 1)
		for _, step := range []struct {
			minute int64
			want   error
		}{{100, nil}, {100, kerr.DuplicateSequenceNumber}, {160, nil}, {130, kerr.DuplicateSequenceNumber}} {
			if err := f.sendTick(producer, step.minute); !errors.Is(err, step.want) {
				t.Errorf("%v, minute %d: %v, want %v", configs, step.minute, err, step.want)
			}
			f.restart()
		}
		p := f.partition()
		if _, err := f.produce(records(t, producer, 1, 0, "x")); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a client with the schedule's id: %v", err)
		}
		if _, err := p.WriteMarker(Marker{ProducerID: producer, ProducerEpoch: 1}); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a marker with the schedule's id: %v", err)
		}
		if last, leads := p.LastTick(producer); last.Unix() != 60*160 || !leads || p.highWatermark() != 2 || len(p.Producers()) != 0 {
			t.Errorf("%v: last tick %v, %d records, producers %v", configs, last, p.highWatermark(), p.Producers())
		}
	}
}

func TestLastTickLastsAsLongAsItsSchedule(t *testing.T) {
	f := newFixture(t, map[string]string{"cleanup.policy": "ack"})
	f.image.GroupConfigs["t"] = map[string]string{schedule.ConfigPrefix + "yearly": `{"cron":"@yearly","created":2}`}
	living, deleted := schedule.Producer("yearly", 2), schedule.Producer("yearly", 1)
	f.must(errors.Join(f.sendTick(living, 100), f.sendTick(deleted, 100)))
	p := f.partition()
	for _, step := range []struct {
		rounds    int64
		forgotten bool
	}{{scheduleExpiry - 1, false}, {scheduleExpiry + 1, true}} {
		for range step.rounds {
			f.must(p.tick(f.clock(), 1))
		}
		kept, _ := p.LastTick(living)
		if last, _ := p.LastTick(deleted); kept.IsZero() || last.IsZero() != step.forgotten {
			t.Errorf("after %d rounds: %v of the schedule, %v of the deleted one", step.rounds, kept, last)
		}
	}
}
