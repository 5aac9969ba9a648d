package connect

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// IsHangUp reports whether the broker has closed the connection. The error depends on whether the
// client has written to it meanwhile.
func IsHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// wantedLogin returns the SASL mechanisms of the listener at an address, or nil if it takes no
// users. After an error that is not known.
func (c Connector) wantedLogin(ctx context.Context, address string) (mechanisms []string, err error) {
	err = c.probe(ctx, address, func(conn net.Conn) error {
		mechanisms, err = askMechanisms(conn)
		return err
	})
	return mechanisms, err
}

// askMechanisms asks for a mechanism that does not exist. The broker refuses it, and its answer
// lists the supported mechanisms.
func askMechanisms(conn net.Conn) ([]string, error) {
	request := kmsg.NewPtrSASLHandshakeRequest()
	request.Version, request.Mechanism = 1, "?"
	body, err := exchange(conn, kafkaerr.ObserverID, request)
	if err != nil {
		return nil, err
	}
	response := kmsg.NewPtrSASLHandshakeResponse()
	response.Version = request.Version
	if err := response.ReadFrom(body); err != nil {
		return nil, err
	}
	return response.SupportedMechanisms, nil
}
