package log

import (
	"strings"
	"testing"

	"balsa/log/vfs"
)

// The disk fails for good at each step of a change, so the attempt to undo it fails too.
func TestFailedChangesLeaveNoFileOpen(t *testing.T) {
	changes := map[string]func(*faultRun) error{
		"roll":     func(r *faultRun) error { return r.append(strings.Repeat("x", 200)) },
		"truncate": func(r *faultRun) error { return r.l.TruncateSuffix(1) },
		"reset":    func(r *faultRun) error { return r.l.Reset(9, 9, 1, []byte("state")) },
	}
	for name, change := range changes {
		for good, hit := 0, true; hit; good++ {
			files := NewOpenFiles(100)
			r := &faultRun{t: t, fs: vfs.NewFault(newMem(t), nil), m: newModel()}
			var err error
			if r.l, _, err = Open(testDir, Options{FS: r.fs, Files: files, Config: Config{SegmentBytes: 300}}); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				r.mustAppend(strings.Repeat("x", 200))
			}
			steps := 0
			r.fs.SetRule(func(op vfs.Op) (v vfs.Verdict) {
				if steps++; steps > good && op.Kind != vfs.OpClose {
					v.Err = errDisk
				}
				return v
			})
			_ = change(r)
			hit = steps > good
			_ = r.l.Close()
			if n := files.Open(); n != 0 {
				t.Errorf("%s, failing after %d steps: %d files stay open", name, good, n)
			}
		}
	}
}
