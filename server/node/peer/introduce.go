package peer

import (
	"context"
	"fmt"
	"time"

	"balsa/internal/netio"
	"balsa/raft"
)

// byAddress says whether a broker also offers a service to callers that are not connected to it:
// joining nodes, refused nodes and commands. Their calls have no basis.
func byAddress(service uint8) bool {
	return service == Join || service == Recover || service == RecoveryStep
}

// CallAddress calls a service of a broker of which only the address is known. from is the caller. A
// broker offers only Join, Recover and RecoveryStep in this way.
func CallAddress[Q, A any, PQ message[Q], PA message[A]](
	ctx context.Context, d Dialer, address string, from raft.NodeID, s Service[Q, A], request Q,
) (answer A, err error) {
	ctx, cancel := context.WithTimeout(ctx, services[s].timeout)
	defer cancel()
	const dialTimeout = 5 * time.Second
	dialing, dialed := context.WithTimeout(ctx, dialTimeout)
	defer dialed()
	nc, err := d.Dial(dialing, address, raft.NoNode)
	if err != nil {
		return answer, err
	}
	defer func() { _ = nc.Close() }() // one request and one answer per connection
	who, b, err := raft.Introduce(ctx, nc, from, uint8(s), Encode(PQ(&request)))
	if conn, ok := nc.(*netio.TLSConn); ok && err == nil {
		err = d.TLS.judge(address, d.TLS.check(conn.ConnectionState().PeerCertificates, who))
	}
	if err != nil {
		return answer, err
	}
	if err := Decode(b, PA(&answer)); err != nil {
		return answer, fmt.Errorf("answer of %s to %s: %w", address, Name(uint8(s)), err)
	}
	return answer, nil
}
