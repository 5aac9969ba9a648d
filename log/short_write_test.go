package log

import (
	"errors"
	"strings"
	"testing"

	"balsa/log/vfs"
)

// A failed write into preallocated zeros ends at a page. That may be at any byte of a batch.
func TestShortWriteWithoutUndoIsTorn(t *testing.T) {
	const page = 4096
	for written := 1; written < 150; written++ {
		r := newFaultRun(t, Config{FlushEveryAppend: true})
		r.mustAppend(strings.Repeat("x", 1000))
		overhead := int(r.l.Size()) - 1000
		r.mustAppend(strings.Repeat("x", 2*page-written-int(r.l.Size())-overhead))
		if r.l.Size() != int64(2*page-written) || r.l.preallocated.left < page {
			t.Fatalf("the log has %d bytes and %d zeros", r.l.Size(), r.l.preallocated.left)
		}
		r.fs.Inject(failData(vfs.OpWrite).Torn(written), failData(vfs.OpTruncate))
		if err := r.append(strings.Repeat("lost", 25)); !errors.Is(err, ErrFailed) {
			t.Fatalf("append answers %v", err)
		}
		r.reopen()
		checkState(t, r.l, r.m)
	}
}
