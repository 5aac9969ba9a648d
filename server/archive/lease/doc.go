// Package lease keeps a copy of a node's disk from writing to the archive of the original.
//
// Each node has a lease in the store. The node renews it soon after each write, with a higher
// sequence number. It stores that number on its own disk first, in the disk record. So a disk knows
// every lease that its node has written. A disk that does not know the store's lease is an image of
// the past, and its node is fenced: it may only read.
//
// An image that lacks nothing still knows the lease. So a starting node watches the lease until a
// living holder would have written it. No decision compares the clocks of two machines. If the
// original is stopped, its image does get the lease, and a Freeze limits the harm.
//
// A lease has three parts, so that no object gets many versions and an idle node makes few requests:
//
//	head        names the process that holds the lease; written when it starts and stops
//	renewals    a store.Series; the process checks the claim, the head and its last renewal first
//	heartbeats  a store.Series; an idle process shows that it lives, without a check
//
// A node changes the store only while its last check is recent. It adds data only while its last
// renewal or heartbeat is recent, so it stops before the watch of a successor ends.
//
// The claim keeps other clusters out of an archive (claim.go). An operator's orders, such as a
// promotion, are broker configs (order.go).
package lease
