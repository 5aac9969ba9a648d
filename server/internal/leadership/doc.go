// Package leadership knows which broker leads each partition, which brokers are alive, and which
// replicas are in service and in sync. It also moves leaderships. All methods are safe for
// concurrent use. Their answers are those of one broker, and may be outdated.
//
// The entry points are:
//   - Table.Changed, when a local replica has another leader. The Table announces this broker's
//     leaderships to the other brokers (leaders.go).
//   - View, which implements handler.Metadata. It combines the Table with the replicas that are out
//     of service (outages.go) and the laggards (laggards.go, confirm.go).
//   - View.Learn before the broker serves clients, View.Run while it runs, and View.HandOver before
//     it stops. The last two move leaderships (balance.go, hand_over.go, probation.go).
//   - Contact, which tells the front ends whether this broker is isolated (contact.go). What others
//     know about brokers that this one does not hear is hearsay (hearsay.go).
//   - RelayTransport, which carries calls around a broken link (relay.go).
//   - Elections, Quorum and AwaitingController, which serve the requests of administrators.
package leadership
