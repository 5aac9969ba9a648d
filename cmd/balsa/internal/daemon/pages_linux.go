package daemon

import "golang.org/x/sys/unix"

// releasePages gives the physical memory of some zeros back to the kernel. They still read as zeros.
func releasePages(zeros []byte) {
	_ = unix.Madvise(zeros, unix.MADV_DONTNEED) // after an error they stay resident
}
