// Package resources measures this machine, and derives a broker's limits from it.
//
// The entry points are:
//   - Disk, which watches the free space and keeps a reserve (disk.go).
//   - DivideDescriptors, which divides the DescriptorLimit (descriptors.go).
package resources
