//go:build !linux && !darwin && !freebsd

package platform

import (
	"errors"
	"fmt"
)

// diskUsage returns an error, because balsa cannot query the free space on this system.
func diskUsage(dir string) (total, usable int64, err error) {
	return 0, 0, fmt.Errorf("free space of %s: %w", dir, errors.ErrUnsupported)
}
