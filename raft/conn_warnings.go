package raft

import (
	"errors"
	"net"
	"time"
)

// connWarningInterval is how often the same problem with a connection is logged.
const connWarningInterval = time.Minute

// warnConn logs a problem with the connection to an address. Nodes dial again several times a
// second, so a line for each attempt would fill the log.
func (h *Host) warnConn(now time.Time, message, address string, err error, attrs ...any) {
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Err != nil {
		err = op.Err // without the ports, which differ each time
	}
	skipped, due := h.connWarnings.Due(address+" "+err.Error(), now, connWarningInterval)
	if !due {
		return
	}
	attrs = append(attrs, "addr", address, "err", err)
	if skipped > 0 {
		attrs = append(attrs, "times", skipped+1)
	}
	h.logger.Warn(message, attrs...)
}
