package log

import (
	"os"

	"golang.org/x/sys/unix"
)

func evictPages(f *os.File, pos, length int64) {
	_ = unix.Fadvise(int(f.Fd()), pos, length, unix.FADV_DONTNEED) // after an error the pages stay cached
}
