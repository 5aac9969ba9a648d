package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// attemptBits are the bits of an entry's nonce that differ between the attempts of one request.
const attemptBits = 1<<16 - 1

// identity lets a leader recognise a request that has taken effect. Without it a second attempt
// would undo the changes that other clients have made since the first. The zero value is a request
// that may take effect again.
type identity struct {
	id     uint64 // the nonces of the request's entries, without attemptBits
	after  uint64 // the version of the sender's image before the first attempt
	repeat bool   // the outcome of an earlier attempt is unknown
}

// identify returns the identity of a new request.
func (c *Controller) identify(req kmsg.Request) identity {
	switch kmsg.Key(req.Key()) {
	case kmsg.AllocateProducerIDs, kmsg.BrokerRegistration, kmsg.AlterPartition,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken:
		return identity{} // the sender needs an answer that matches the stored change
	}
	return identity{id: c.Nonce() &^ attemptBits, after: c.Machine.Image().Version}
}

// nonce returns the nonce of an entry for the request.
func (i identity) nonce(random uint64) uint64 {
	if i.id == 0 {
		return random
	}
	return i.id | random&attemptBits
}

// errRepeated is the error of a request that must not be carried out again, and whose first answer
// is lost.
var errRepeated = fmt.Errorf("%w: an earlier attempt may have taken effect", kerr.RequestTimedOut)

// once removes the records from a decision if an earlier attempt of the request has taken effect.
// An attempt that takes effect later makes the decision void, see metadata.Entry.Base.
func (c *Controller) once(img *metadata.Image, req inquiry, d metadata.Decision) (metadata.Decision, error) {
	if req.id == 0 || len(d.Records) == 0 {
		return d, nil
	}
	nonces, complete := c.Machine.AppliedBetween(req.after, img.Version)
	if !slices.ContainsFunc(nonces, func(n uint64) bool { return n&^attemptBits == req.id }) {
		if req.repeat && !complete {
			return d, &refused{errRepeated}
		}
		return d, nil
	}
	switch kmsg.Key(req.Key()) {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.DeleteACLs:
		return d, &refused{errRepeated} // the response would name things that the request has not changed
	}
	return metadata.Decision{Response: d.Response}, nil
}
