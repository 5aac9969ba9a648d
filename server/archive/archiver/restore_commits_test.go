package archiver

import (
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/server/archive/backup"
	"balsa/server/coordinator/verdict"
)

func TestACommitMarkerDecidesForOtherPartitions(t *testing.T) {
	const producer, epoch, point = 7, 3, 1_000_000_000
	records := func(epoch int16) batch.Batch {
		b, err := batch.BuildRecords([]batch.Record{{Timestamp: point}},
			batch.BuildOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch}, Transactional: true})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	marker := func(epoch int16, commit bool, at int64) batch.Batch {
		return batch.EndTransaction{ProducerID: producer, ProducerEpoch: epoch, Commit: commit}.Build(at)
	}
	commit, oldest := func() batch.Batch { return marker(epoch+1, true, point) }, point-commitWindow.Milliseconds()
	step := func(s mirroring.Step) batch.Batch {
		return batch.Internal(batch.KindMirror, wire.Append(nil, &mirroring.Entry{Step: s}))
	}
	for name, c := range map[string]struct {
		log      []batch.Batch
		snapshot log.Offset
		want     verdict.Outcome
	}{
		"committed":       {log: []batch.Batch{records(epoch), commit()}, want: verdict.Commit},
		"still open":      {log: []batch.Batch{records(epoch)}},
		"aborted":         {log: []batch.Batch{records(epoch), marker(epoch+1, false, point)}},
		"the one before":  {log: []batch.Batch{records(epoch - 1), marker(epoch, true, point)}},
		"version 1":       {log: []batch.Batch{records(epoch), marker(epoch, true, point)}},
		"version 1, next": {log: []batch.Batch{records(epoch), marker(epoch, false, point), commit()}},
		"behind a gap":    {log: []batch.Batch{records(epoch), batch.Gap(1, 1), commit()}},
		"in the snapshot": {log: []batch.Batch{records(epoch), commit()}, snapshot: 1},
		"oldest":          {log: []batch.Batch{records(epoch), marker(epoch+1, true, oldest)}, want: verdict.Commit},
		"too old":         {log: []batch.Batch{records(epoch), marker(epoch+1, true, oldest-1)}},
		"copied":          {log: []batch.Batch{step(mirroring.StepCopy), records(epoch), commit()}},
		"promoted": {
			log:  []batch.Batch{step(mirroring.StepCopy), step(mirroring.StepFinish), records(epoch), commit()},
			want: verdict.Commit,
		},
		"promoted at the end of the snapshot": { // whose segments end with their last record
			log:      []batch.Batch{step(mirroring.StepCopy), records(epoch), commit()},
			snapshot: 1, want: verdict.Commit,
		},
		"version 1, then 2": {
			log: []batch.Batch{records(epoch), marker(epoch, false, point), records(epoch), commit()},
		},
	} {
		for i, b := range c.log {
			b.Stamp(log.Offset(i), 1)
		}
		found := newCommits(point)
		finder := found.finder(&backup.Group{Snapshot: &backup.Snapshot{Next: c.snapshot}})
		if err := finder.Append(c.log); err != nil {
			t.Fatal(err)
		}
		judge := found.before(func(int64, int16) verdict.Outcome { return verdict.Abort })
		if got := judge(producer, epoch); got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}
