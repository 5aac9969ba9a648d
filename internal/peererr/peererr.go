// Package peererr has the errors of calls between nodes that callers outside package raft tell apart.
// They travel as codes. Test them with errors.Is.
package peererr

import "errors"

// ErrNoService means that the called node has not registered the service, so it has not carried out
// the request. An error that a service returns never becomes ErrNoService at its caller.
var ErrNoService = errors.New("the node has no such service")
