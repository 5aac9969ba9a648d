package connect

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/kafkaerr"
)

// errIsolated is the reason why a node that has lost its cluster closes connections.
var errIsolated error = isolatedError{}

// isolatedError is a timeout, so that the client tries again: the outage may end.
type isolatedError struct{ silentError }

func (isolatedError) Error() string {
	return "the node has no contact with a majority of its cluster, or with the controller"
}

func (isolatedError) Unwrap() error { return kafkaerr.ErrIsolated }

// isolated asks a node whether it is isolated from its cluster. That needs no login.
func (c Connector) isolated(ctx context.Context, address string) bool {
	isolated, _ := c.askIsolated(ctx, address)
	return isolated
}

func (c Connector) askIsolated(ctx context.Context, address string) (bool, error) {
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
	return err == nil && kafkaerr.IsUnconfirmed(&response.UnknownTags), err
}

// vantage returns the address from which an observer sees most of the cluster: that of a node that
// is not isolated, or else the first. The node at the first address must have answered.
func (c Connector) vantage(ctx context.Context, addresses []string) string {
	if len(addresses) > 1 && c.isolated(ctx, addresses[0]) {
		for _, address := range addresses[1:] {
			if isolated, err := c.askIsolated(ctx, address); err == nil && !isolated {
				return address
			}
		}
	}
	return addresses[0]
}
