// Package leadership knows which broker leads each partition, and which replicas are in sync. It also
// moves leaderships. All that it knows about the brokers themselves comes from package nodes. All methods
// are safe for concurrent use. Their answers are those of one broker, and may be outdated.
//
// The entry points are:
//   - Table.Changed, when a local replica has another leader. The Table announces this broker's
//     leaderships to the other brokers (leaders.go).
//   - View, which implements handler.Metadata. It combines the Table with the verdicts about nodes, and
//     with the replicas that are behind (laggards.go, confirm.go).
//   - View.Learn before the broker serves clients, View.Run while it runs, and View.HandOver before
//     it stops. The last two move leaderships (balance.go, hand_over.go).
//   - Contact, which proves that this broker's metadata is current (contact.go, staleness.go).
//   - Elections, Quorum and AwaitingController, which serve the requests of administrators.
package leadership
