// Package membership decides which nodes belong to the cluster, and makes the members of the Raft
// groups follow the metadata.
//
// The entry points are:
//   - CheckEmpty and then OpenNode, before anything else uses the data directory. The Node knows this
//     broker's cluster (identity.go), and finds the other brokers for raft.Host (dial.go, addresses.go).
//   - Members.mayRejoin and Members.orderRejoin, when the cluster refuses the directory (rejoin.go).
//   - Members.Run, which waits for the other founders (founding.go), asks to join (join.go), adds brokers
//     to the metadata group (metadata_members.go), and moves the replicas of partitions (reassign.go).
//   - Members.LeadershipChanged, when a local replica has another leader.
//   - Members.WatchCluster and Members.AwaitOwnCluster, which keep a node with the data of another
//     cluster away from clients (foreign_data.go).
//   - Members.FinishJoining, when the starting broker has opened its replicas.
//
// A cluster that makes its own certificates (--secure) also uses these (secure*.go):
//   - Enroll gets the cluster's CA for a join token. SecureNode.ServeJoin answers it.
//   - OpenSecure loads or makes the CA, and completes the settings. SecureNode.Run renews the
//     certificate.
//   - PeerTLS reads the certificates for the connections between brokers.
//   - SecureNode.CreateAdmin gives the first user a password. SecureNode.CheckExternal keeps tokens
//     and certificates from taking that user's name.
package membership
