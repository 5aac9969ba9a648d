// Package peererr has the errors of calls between nodes that callers outside package raft tell apart.
// They travel as codes. Test them with errors.Is.
package peererr

import "errors"

// ErrNoService means that the called node has not registered the service, so it has not carried out
// the request. A third node that passes a call on also passes this error back.
var ErrNoService = errors.New("the node has no such service")
