package tier

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// uploads reports whether the partition's segments go up. Those of compacted topics never do,
// because compaction changes them.
func (t *Tier) uploads(v *replica.View) bool {
	return !v.Compacted && (t.Backup || v.Tiered && !v.CopyDisabled)
}

// due returns the offsets of the records that are to go up now. They are stable, because a segment
// must list all its aborted transactions. And they are in sealed files, except that a backup also
// takes a full object from the active one: otherwise each snapshot would copy that file again.
func (t *Tier) due(p *term, v *replica.View) (from, to log.Offset) {
	from = max(v.Catalog.End(), v.LogStart)
	if !t.uploads(v) {
		return from, from
	}
	if sealed := p.Log.SealedOffset(); v.Tiered && from < sealed && sealed <= v.Stable {
		return from, sealed
	}
	to = min(v.Stable, p.Log.SealedOffset())
	if t.Backup {
		to = v.Stable
	}
	if p.Log.Size() < object.MaxBytes {
		return from, from
	}
	// If the log cannot be read, the upload will report the error.
	if bytes, err := bytesBetween(p.Log, from, to); err == nil && bytes < object.MaxBytes {
		return from, from
	}
	return from, to
}

// bytesBetween returns the bytes of a log between two offsets; 0 with an error.
func bytesBetween(l *log.Log, from, to log.Offset) (int64, error) {
	if from >= to {
		return 0, nil
	}
	behind, err := l.SizeFrom(to)
	if err != nil {
		return 0, err
	}
	all, err := l.SizeFrom(from)
	if err != nil {
		return 0, err
	}
	return max(all-behind, 0), nil
}

func (t *Tier) pendingBytes(p *term) int64 {
	v := p.View()
	from, to := t.due(p, &v)
	bytes, _ := bytesBetween(p.Log, from, to) // the upload reports the error
	return bytes
}

// backlogTime sets the pace of an upload: at that pace, all that is due would take this long. So
// uploads are gentle, and become faster when they fall behind.
const backlogTime = 10 * time.Second

func (t *Tier) upload(p *term, v *replica.View) *step {
	from, to := t.due(p, v)
	if from >= to {
		return nil
	}
	return &step{health.Upload, func(ctx context.Context) error {
		u, err := p.collect(from, to)
		if err != nil {
			return err
		}
		defer u.Run.Release()
		if err := t.Pace.Wait(ctx, int(u.Run.Size())); err != nil {
			return err
		}
		p.unswept = true
		own, _ := bytesBetween(p.Log, from, to)      // without it the pace is the lowest
		backlog := max(own, t.Pending()/concurrency) // the partition's, or a share of the node's
		segment, epochs, err := u.Put(ctx, store.Paced(t.Store, backlog, backlogTime))
		if err != nil {
			// The object may exist, or come into being later.
			p.sweepAt = earlier(p.sweepAt, time.Now().Add(retryPause))
			return err
		}
		segment.Uploaded = time.Now().UnixMilli()
		err = p.Change(ctx, catalog.Add(segment, epochs))
		p.inDoubt = p.inDoubt || err != nil && !errors.Is(err, raft.ErrNotLeader)
		return err
	}}
}

// collect returns the first segment between two offsets.
func (p *term) collect(from, to log.Offset) (*object.Upload, error) {
	first, base, err := p.Log.IndexOf(from)
	if err != nil {
		return nil, err
	}
	last, _, err := p.Log.IndexOf(to - 1)
	if err != nil {
		return nil, err
	}
	run, err := object.Collect(p.Log, first, last, object.MaxBytes)
	if err != nil {
		return nil, err
	}
	aborted, err := p.Log.AbortedTxns(base, run[len(run)-1].Next)
	if err == nil && p.Log.FirstIndex() > first {
		err = log.ErrIndexNotFound // retention has deleted files, and their aborted transactions with them
	}
	if err != nil {
		run.Release()
		return nil, err
	}
	return &object.Upload{Folder: p.Folder(), Object: catalog.Object{Base: base, Epoch: p.Epoch, Nonce: rand.Uint64()}, Run: run, Aborted: aborted}, nil
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
