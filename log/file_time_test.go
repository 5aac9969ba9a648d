package log

import (
	"testing"
	"time"

	"balsa/log/batch"
)

// written sets the time at which the file of segment k was last written.
func written(t *testing.T, l *Log, k int, at time.Time) {
	t.Helper()
	if err := l.fs.SetModTime(l.segments[k].data.path, at); err != nil {
		t.Fatal(err)
	}
}

func TestRecordsWithoutTimestampsExpireByTheirFile(t *testing.T) {
	now := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	const none = batch.NoTimestamp
	l := clockLog(t, Config{SegmentBytes: 220}, &now)
	appendAt(t, l, none, none, none, none, now.UnixMilli()) // segments 0–1, 2–3, 4
	written(t, l, 0, now.Add(-3*time.Hour))
	written(t, l, 1, now.Add(-time.Hour))
	for _, tc := range []struct {
		age  time.Duration
		want Offset
	}{{3 * time.Hour, 0}, {2 * time.Hour, 2}, {time.Minute, 4}} {
		if got := l.RetentionPoint(tc.age, -1, 5, now); got != tc.want {
			t.Errorf("after %v: %d, want %d", tc.age, got, tc.want)
		}
	}
}

// Files that were unpacked from an archive without times, or written while the clock was wrong,
// have a time that means nothing. They expire retention.ms after that is noticed.
func TestFileTimesThatCannotBeRightBeginAnew(t *testing.T) {
	start := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	for _, wrong := range []time.Time{time.Unix(0, 0), start.AddDate(30, 0, 0)} {
		now := start
		l := clockLog(t, Config{}, &now)
		appendAt(t, l, batch.NoTimestamp)
		written(t, l, 0, wrong)
		if got := l.RetentionPoint(time.Hour, -1, 1, now); got != 0 {
			t.Errorf("%v: expired at once", wrong)
		}
		now = now.Add(time.Hour)
		if got := l.RetentionPoint(time.Hour, -1, 1, now); got != 0 {
			t.Errorf("%v: expired after an hour, not later", wrong)
		}
		now = now.Add(time.Millisecond)
		if got := l.RetentionPoint(time.Hour, -1, 1, now); got != 1 {
			t.Errorf("%v: not expired after an hour: %d", wrong, got)
		}
	}
}

// Changes of a file that change no records must not make the records look younger.
func TestHousekeepingKeepsFileTimes(t *testing.T) {
	now := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	old := now.Add(-time.Hour)
	fs := newMem(t)
	options := Options{FS: fs, Config: Config{SegmentBytes: 1000}, Now: func() time.Time { return now }}
	l, _, err := Open(testDir, options)
	if err != nil {
		t.Fatal(err)
	}
	check := func(what string, k int) {
		t.Helper()
		if got, err := l.fs.ModTime(l.segments[k].data.path); err != nil || !got.Equal(old) {
			t.Errorf("%s: the file's time is %v, %v, want %v", what, got, err, old)
		}
	}
	appendAt(t, l, batch.NoTimestamp)
	written(t, l, 0, old)
	if l.preallocated.left == 0 {
		t.Fatal("nothing is preallocated: the test shows nothing")
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if l, _, err = Open(testDir, options); err != nil {
		t.Fatal(err)
	}
	check("restart", 0)
	appendAt(t, l, batch.NoTimestamp)
	written(t, l, 0, old)
	running, scanned := l, int64(0)
	for seed := range uint64(10) {
		if l, _, err = Open(testDir, Options{FS: fs.Crash(seed), Now: options.Now}); err != nil {
			t.Fatal(err)
		}
		check("crash", 0)
		scanned += l.Recovery().ScannedBytes
	}
	if scanned == 0 {
		t.Error("nothing was in doubt after the crashes: they show nothing")
	}
	l = running
	if err := l.roll(); err != nil {
		t.Fatal(err)
	}
	check("roll", 0)
	if err := l.SaveCheckpoint(Checkpoint{Index: 2}); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Compact(t.Context(), CompactArgs{To: 2, Buffer: 1 << 10}); err != nil {
		t.Fatal(err)
	}
	if l.segments[0].name.generation == 0 {
		t.Fatal("nothing was compacted")
	}
	check("compaction", 0)
}

// Each election of a leader appends an internal batch. That must not make the records before it
// look younger: in an idle partition they would never expire if brokers restart now and then.
func TestInternalBatchesKeepFileTimes(t *testing.T) {
	now := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	l := clockLog(t, Config{}, &now)
	appendAt(t, l, batch.NoTimestamp)
	written(t, l, 0, now.Add(-time.Hour))
	if err := l.Append([]batch.Batch{batch.Internal(batch.KindNoop, nil)}, []Epoch{2}, FlushNow); err != nil {
		t.Fatal(err)
	}
	if got := l.RetentionPoint(time.Minute, -1, 1, now); got != 1 {
		t.Error("records of an hour ago do not expire after a minute")
	}
}
