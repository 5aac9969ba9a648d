package daemon

import (
	"bytes"
	"os"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"balsa/internal/testenv"
)

func TestBallastIsNotResident(t *testing.T) {
	runtime.KeepAlive(bytes.Repeat([]byte{1}, 32<<20))
	runtime.GC() // the ballast gets these used pages
	ballast := Ballast()
	if ballast == nil || os.Getpagesize() > 8<<10 {
		testenv.Skip(t, "the memory limit is low, or the kernel's pages are larger than Go's")
	}
	pages := make([]byte, len(ballast)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&ballast[0])), uintptr(len(ballast)), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	if n := bytes.Count(pages, []byte{1}); n > len(pages)/2 { // huge pages may cover both ends
		t.Errorf("%d of %d pages are resident", n, len(pages))
	}
}
