package handler

import "balsa/protocol/rules/bounds"

// countConnection counts a connection for its user, as soon as that is known. At the limit it
// fails, and the connection is closed as at max.connections. An error of SASL could name
// the limit, but clients take that for a wrong password and give up.
func (s *Session) countConnection() error {
	b := s.dispatcher.broker
	if s.counted || b.MaxConnections == nil || !s.Authenticated() {
		return nil
	}
	user := bounds.Caller(s.Caller("").Principal)
	if err := b.countConnection(user); err != nil {
		return err
	}
	s.counted, s.user = true, user
	return nil
}

func (s *Session) uncountConnection() { s.dispatcher.broker.uncountConnection(s.user) }

// CountConnection counts a connection of another protocol for its user, until uncount is called. It
// fails at the user's limit.
func (d *Dispatcher) CountConnection(user string) (uncount func(), err error) {
	if err := d.broker.countConnection(user); err != nil {
		return nil, err
	}
	return func() { d.broker.uncountConnection(user) }, nil
}

func (b *Broker) countConnection(user string) error {
	if user == "" || b.MaxConnections == nil { // package network has the limit for all
		return nil
	}
	b.connections.SetLimit(int64(b.MaxConnections()))
	return b.connections.Take(user, 1)
}

func (b *Broker) uncountConnection(user string) {
	if user != "" && b.MaxConnections != nil {
		b.connections.Add(user, -1)
	}
}
