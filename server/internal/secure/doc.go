// Package secure sets up a node of a cluster that makes its own certificates (--secure).
//
// The entry points are:
//   - Enroll, with which a new node gets the cluster's authority for a token. Node.ServeJoin
//     answers it.
//   - Open, which loads or makes the authority, and completes the settings. Node.Run renews the
//     certificate.
//   - PeerTLS, which reads the certificates for the connections between brokers.
//   - Node.CreateAdmin, which gives the first user a password.
//   - Node.CheckExternal, which keeps tokens and certificates from taking that user's name.
package secure
