package platform

import (
	"crypto/sha256"
	"fmt"

	"golang.org/x/sys/unix"

	"balsa/log/vfs"
)

// instance returns a hash of the kernel's boot id and of the directory's device and inode.
func instance(dir string) string {
	var st unix.Stat_t
	boot, err := vfs.OS{}.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(boot) == 0 || unix.Stat(dir, &st) != nil {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(boot, "%d %d", st.Dev, st.Ino))
	return fmt.Sprintf("%x", sum[:8])
}
