package network

import "balsa/internal/netio"

// serveProtocol runs a connection whose protocol is not Kafka's. So all clients share the limits on
// connections and newcomers.
func (c *conn) serveProtocol() {
	defer c.cut()
	accepted := &netio.Accepted{Conn: c.nc, Host: c.ip, Read: c.readSocket, Cut: c.cut}
	if c.tls != nil {
		if err := c.tls.Handshake(); err != nil {
			c.logRefused(err)
			return
		}
		if shown := c.tls.ConnectionState().PeerCertificates; len(shown) > 0 {
			accepted.Certificate = shown[0]
		}
		accepted.Read = c.tls.Read
	}
	var uncount func()
	accepted.Authenticated = func(user string) (err error) {
		c.endNewcomer()
		uncount, err = c.listener.dispatcher.CountConnection(user)
		return err
	}
	if c.security.Protocol(accepted); uncount != nil {
		uncount()
	}
}
