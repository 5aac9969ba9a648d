package partition

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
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
	f.image.SetGroupConfigs("t", map[string]string{schedule.ConfigPrefix + "yearly": `{"cron":"@yearly","created":2}`})
	living, deleted := schedule.Producer("yearly", 2), schedule.Producer("yearly", 1)
	f.must(errors.Join(f.sendTick(living, 100), f.sendTick(deleted, 100)))
	p := f.partition()
	for _, step := range []struct {
		rounds    int64
		forgotten bool
	}{{scheduleExpiry - 1, false}, {scheduleExpiry + 1, true}} {
		for range step.rounds {
			f.must(p.sweep(f.clock(), 1))
		}
		kept, _ := p.LastTick(living)
		if last, _ := p.LastTick(deleted); kept.IsZero() || last.IsZero() != step.forgotten {
			t.Errorf("after %d rounds: %v of the schedule, %v of the deleted one", step.rounds, kept, last)
		}
	}
}

// A restore forgets the producers of the backup, but not the ticks that it has.
func TestRebuildKeepsTheLastTick(t *testing.T) {
	options := log.Options{FS: vfs.NewMem()}
	r, err := NewRebuild("/log", options, metadata.TopicConfig{SegmentBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	producer := schedule.Producer("nightly", 1)
	tick := records(t, producer, 0, 100, "build")
	tick.Stamp(0, 1)
	origin := &Origin{Catalog: new(catalog.Catalog), Voters: []raft.NodeID{1}}
	if err := errors.Join(r.Begin(1, 0, 1), r.Append([]batch.Batch{tick}), r.Finish(t.Context(), origin), r.Close()); err != nil {
		t.Fatal(err)
	}
	plog, checkpoint, err := log.Open("/log", options)
	if err != nil {
		t.Fatal(err)
	}
	defer plog.Close()
	if !bytes.Contains(checkpoint.State, binary.AppendVarint(nil, producer)) {
		t.Error("the restored state lacks the schedule")
	}
}
