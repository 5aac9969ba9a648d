// Package clusterca makes the certificates of a cluster that looks after its own security.
//
// A cluster has one Authority. Every node has the CA's key, because a node that may serve the
// cluster's data could do any harm without it, too. So each node renews its own certificate and lets
// others join, whichever nodes are down.
//
// A new node has a Token: the fingerprint of the CA, an end, and a proof that a node of the
// cluster made it. The new node dials a node of the cluster and checks its certificate against the
// fingerprint. Only then it shows the token, and only after checking that the cluster sends the
// CA's key. See Ask and Answer.
//
// The package has no clock and no goroutines. Dir is the only part that uses files.
package clusterca
