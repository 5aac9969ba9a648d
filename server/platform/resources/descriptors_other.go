//go:build !linux && !darwin && !freebsd

package resources

import "math"

// DescriptorLimit returns a very large limit, because balsa cannot query it on this system.
func DescriptorLimit() uint64 { return math.MaxInt32 }

// OpenDescriptors returns 0, because balsa cannot count them on this system.
func OpenDescriptors() int { return 0 }
