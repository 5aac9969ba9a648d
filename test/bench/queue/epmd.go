package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"
)

// registerErlangNode tells Erlang's name server that a node listens at an address of this host. The
// name stays until the returned connection is closed.
func registerErlangNode(epmd, name, address string) (io.Closer, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	conn, err := net.Dial("tcp", epmd)
	if err != nil {
		return nil, fmt.Errorf("register %s: %w", name, err)
	}
	answer := make([]byte, 2) // its type and its result
	if err = conn.SetDeadline(time.Now().Add(startTimeout)); err == nil {
		_, err = conn.Write(aliveRequest(name, at.Port()))
	}
	if err == nil {
		_, err = io.ReadFull(conn, answer)
	}
	if err == nil && answer[1] != 0 {
		err = fmt.Errorf("epmd has answered with error %d", answer[1])
	}
	if err != nil {
		return nil, fmt.Errorf("register %s: %w", name, errors.Join(err, conn.Close()))
	}
	return conn, nil
}

// aliveRequest returns ALIVE2_REQ of Erlang's distribution protocol.
func aliveRequest(name string, port uint16) []byte {
	const alive2, normalNode, tcpIPv4, version = 120, 77, 0, 6
	b := binary.BigEndian.AppendUint16([]byte{0, 0, alive2}, port)
	b = append(b, normalNode, tcpIPv4, 0, version, 0, version)
	b = append(binary.BigEndian.AppendUint16(b, uint16(len(name))), name...)
	b = append(b, 0, 0) // no extra data
	binary.BigEndian.PutUint16(b, uint16(len(b)-2))
	return b
}
