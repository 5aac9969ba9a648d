package connect

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/kafkaerr"
)

// errIsolated is the reason why a node that has lost its cluster closes connections.
var errIsolated error = isolatedError{}

// isolatedError is a timeout, so that the client tries again: the outage may end.
type isolatedError struct {
	silentError
	reason string // in the node's words, if it is starting or its disk is broken
}

func (e isolatedError) Error() string {
	return cmp.Or(e.reason, "the node has no contact with a majority of its cluster, or with the controller")
}

func (isolatedError) Unwrap() error { return kafkaerr.ErrIsolated }

// UnavailableHint returns the remedy for a node that serves no clients.
func UnavailableHint(err error) string {
	switch e, _ := errors.AsType[isolatedError](err); e.reason {
	case "":
		return cli.IsolatedHint
	case kafkaerr.AwaitsMajority:
		return "check that the others run; if disks are lost or rolled back, see `balsa cluster recover --help`"
	}
	return "name another node with --brokers; the log of this one says more"
}

// isolated asks a node whether it is isolated from its cluster. That needs no login.
func (c Connector) isolated(ctx context.Context, address string) bool {
	return c.isolation(ctx, address) != nil
}

// isolation returns an isolatedError if a node says that it serves no clients, and otherwise nil.
func (c Connector) isolation(ctx context.Context, address string) error {
	if err := c.askServes(ctx, address); errors.Is(err, kafkaerr.ErrIsolated) {
		return err
	}
	return nil
}

// askServes returns nil if a node answers that it serves clients.
func (c Connector) askServes(ctx context.Context, address string) error {
	const withTags = 3
	request := &kmsg.ApiVersionsRequest{Version: withTags, ClientSoftwareName: "balsa-cli", ClientSoftwareVersion: "1"}
	response := &kmsg.ApiVersionsResponse{Version: withTags}
	err := c.probe(ctx, address, func(conn net.Conn) error {
		body, err := exchange(conn, kafkaerr.ObserverID, request)
		if err != nil {
			return err
		}
		return response.ReadFrom(body)
	})
	if err == nil && kafkaerr.IsUnconfirmed(&response.UnknownTags) {
		return isolatedError{reason: kafkaerr.WhyUnavailable(&response.UnknownTags)}
	}
	return err
}

// vantage returns the address from which an observer sees most of the cluster: that of a node that
// is not isolated, or else the first. The node at the first address must have answered.
func (c Connector) vantage(ctx context.Context, addresses []string) string {
	if len(addresses) > 1 && c.isolated(ctx, addresses[0]) {
		for _, address := range addresses[1:] {
			if c.askServes(ctx, address) == nil {
				return address
			}
		}
	}
	return addresses[0]
}
