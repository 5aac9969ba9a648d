package daemon

import (
	"errors"
	"log/slog"
	"net"
	"os"
)

// The states that the server reports to systemd, see sd_notify(3).
const (
	ServiceServes = "READY=1\nSTATUS=serving clients"
	// ServiceWaits counts as started, too: otherwise `systemctl start` would hang on the first node
	// of a cluster until somebody starts the second one.
	ServiceWaits = "READY=1\nSTATUS=waiting for other nodes"
	ServiceStops = "STOPPING=1\nSTATUS=handing over to other nodes"
)

// TellSystemd reports the state of the service, if systemd waits for it (Type=notify in the unit).
// The server goes on even if that fails.
func TellSystemd(state string, logger *slog.Logger) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err == nil {
		_, err = conn.Write([]byte(state))
		err = errors.Join(err, conn.Close())
	}
	if err != nil {
		logger.Warn("cannot tell systemd the state of the server", "socket", socket, "err", err)
	}
}
