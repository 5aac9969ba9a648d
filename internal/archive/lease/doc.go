// Package lease keeps a copy of a node's disk from writing to the archive of the original.
//
// Each node has one object in the store, its lease. The node renews it every few seconds and soon
// after each write, with a higher sequence number. It stores that number on its own disk first, in
// the disk record. So a disk knows every lease that its node has written. A disk that does not know the
// store's lease is an image of the past, and its node is fenced: it may only read.
//
// An image that is seconds old may still know the lease. So a starting node watches the lease until
// a living holder would have renewed it. No decision compares the clocks of two machines.
//
// A node writes only while its last renewal is recent, and reads the lease before each renewal. So
// it stops before the watch of a successor ends.
//
// The claim keeps other clusters out of an archive (claim.go). An operator's orders, such as a
// promotion, are broker configs (order.go).
package lease
