package kafkaerr

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// This file has the rules of brokers and clients for an isolated node: one that has lost contact
// with the majority of its cluster. Its metadata may be old, so it must not answer that something
// does not exist. docs/internals/adr/0029-isolated-node.md has the rules.

// Isolation tells the front ends of a broker whether it is in contact with its cluster. Its methods
// are safe for concurrent use.
type Isolation interface {
	// Isolated says whether the node lacks a majority of the metadata's voters, or has been without a
	// controller for longer than an election takes.
	Isolated() bool
	// Useless says whether the node hears no majority and leads no partition, so it can serve nobody.
	Useless() bool
	// Confirm returns nil when the node's metadata has every change that was acknowledged before the
	// call. It waits a few seconds for a controller, unless the node has been isolated for that long.
	// The error is ErrIsolated.
	Confirm(ctx context.Context) error
}

// StaysIsolated says whether a node is isolated, and stays so for the time that Confirm waits. n
// may be nil.
func StaysIsolated(ctx context.Context, n Isolation) bool {
	return n != nil && n.Isolated() && n.Confirm(ctx) != nil
}

// ErrIsolated means that a node cannot answer, because it cannot confirm its metadata. It wraps
// BROKER_NOT_AVAILABLE, so clients repeat the request.
var ErrIsolated error = &Error{
	Err:  kerr.BrokerNotAvailable,
	Text: "the node has no contact with a majority of its cluster or with the controller, so it does not know the answer",
}

// ObserverID is the client id of commands that examine the cluster. An isolated node sends other
// clients away, but tells an observer which nodes it hears.
const ObserverID = "balsa-observer"

// MarkUnconfirmed marks a response as unconfirmed.
func MarkUnconfirmed(tags *kmsg.Tags) { tags.Set(tagged.Unconfirmed, nil) }

// MarkUnavailable is MarkUnconfirmed with a reason. An empty one means an isolation.
func MarkUnavailable(tags *kmsg.Tags, reason string) { tags.Set(tagged.Unconfirmed, []byte(reason)) }

// WhyUnavailable returns the reason of MarkUnavailable.
func WhyUnavailable(tags *kmsg.Tags) (reason string) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == tagged.Unconfirmed {
			reason = string(value)
		}
	})
	return reason
}

// IsUnconfirmed says whether a response is unconfirmed.
func IsUnconfirmed(tags *kmsg.Tags) bool { return protocol.HasTag(tags, tagged.Unconfirmed) }

// metadataAttempts is how often ConfirmedMetadata asks. A client takes its brokers round-robin, and
// then one of its seeds. Among five nodes, two can be isolated.
const metadataAttempts = 4

// ConfirmedMetadata sends a Metadata request, and repeats it while the response is unconfirmed. If
// none is confirmed, a request for topics that the node knows gets the last response, because
// partitions may work without a controller. Other requests fail with ErrIsolated.
func ConfirmedMetadata(
	ctx context.Context, client kmsg.Requestor, req *kmsg.MetadataRequest,
) (*kmsg.MetadataResponse, error) {
	var unconfirmed *kmsg.MetadataResponse
	for range metadataAttempts {
		resp, err := req.RequestWith(ctx, client)
		if err != nil && unconfirmed != nil {
			break
		}
		if err != nil || !IsUnconfirmed(&resp.UnknownTags) {
			return resp, err
		}
		unconfirmed = resp
	}
	if len(req.Topics) == 0 {
		return nil, ErrIsolated
	}
	for i := range unconfirmed.Topics {
		if unconfirmed.Topics[i].ErrorCode == kerr.LeaderNotAvailable.Code {
			return nil, ErrIsolated
		}
	}
	return unconfirmed, nil
}

// ErrIncomplete means that a list of groups lacks some. It wraps COORDINATOR_NOT_AVAILABLE.
var ErrIncomplete error = &Error{
	Err:  kerr.CoordinatorNotAvailable,
	Text: "the list is incomplete, because some groups have no coordinator now (COORDINATOR_NOT_AVAILABLE)",
}

// ListGroups sends a ListGroups request. The client asks the brokers that one of them has named,
// and an isolated node names itself. So ListGroups asks once more after an error. With an error it
// returns the groups of the brokers that have answered, or nil.
func ListGroups(
	ctx context.Context, client kmsg.Requestor, req *kmsg.ListGroupsRequest,
) (*kmsg.ListGroupsResponse, error) {
	for again := true; ; again = false {
		resp, err := req.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		switch {
		case !errors.Is(err, kerr.CoordinatorNotAvailable):
			return resp, err
		case !again:
			return resp, ErrIncomplete
		}
	}
}
