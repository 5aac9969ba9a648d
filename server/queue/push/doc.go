// Package push lets a partition's leader push records to the consumers of a front end. An idle
// consumer then costs neither a goroutine nor a request. See docs/internals/adr/0041-push.md.
//
// # Words
//
// A Session connects one consumer to one partition, as a detached member of a share group. It lives on
// the consumer's node. At the leader, a recipient stands for the session, and a pusher serves all
// recipients of one group. Credit is the number of records that a consumer takes at once. A parcel has
// the records of one push.
//
// # Protocol
//
//   - A session attaches to the leader, and names the records that it holds. The leader takes back all
//     other records of the member. This is the only recovery: after any error, and after a change of
//     leader, the session attaches again with a higher epoch. That fences the parcels on their way.
//   - The session grants credit. The leader acquires records within it, and pushes them after the commit.
//   - The answer to a push names the records that the consumer could not take. They go back to the
//     queue, and their delivery does not count.
//   - Acknowledgements travel with the credit (accept.go). Requeues and rejects are ShareAcknowledge requests.
//   - Each process renews one lease at each broker. When the lease ends, a leader releases the records
//     of all its sessions. A process delivers no parcel unless its lease has certainly lasted (validity.go).
//
// # Locks
//
// Take them in this order: pusher.mu, the locks of the delivery.Engine, Service.mu. A Session uses the
// lock of its consumer, and Service.mu after it.
package push
