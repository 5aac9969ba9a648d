package testenv

import (
	"os"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// CachedBytes returns how much of the files that match a pattern is in the page cache. It skips the
// test on file systems that may not use the page cache in the usual way, such as tmpfs and ZFS.
func CachedBytes(t testing.TB, pattern string) (bytes int64) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		var fs unix.Statfs_t
		if unix.Statfs(path, &fs) == nil && fs.Type != unix.EXT4_SUPER_MAGIC && fs.Type != unix.XFS_SUPER_MAGIC {
			Skip(t, "the page cache is checked only on ext4 and XFS")
		}
		pages, err := cachedPages(path)
		if err != nil {
			t.Fatal(err)
		}
		bytes += pages * int64(os.Getpagesize())
	}
	return bytes
}

func cachedPages(path string) (cached int64, err error) {
	f, err := os.Open(path) //nolint:forbidigo // only real files have pages
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return 0, err
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, err
	}
	pages := make([]byte, len(mapped)/os.Getpagesize()+1)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	for _, page := range pages {
		cached += int64(page & 1)
	}
	if err := unix.Munmap(mapped); errno == 0 {
		return cached, err
	}
	return 0, errno
}
