package handler

import "balsa/internal/rules/bounds"

// countConnection counts a connection for its user, as soon as that is known. At the limit it
// fails, and the connection is closed as at max.connections. An error of SASL could name
// the limit, but clients take that for a wrong password and give up.
func (s *Session) countConnection() error {
	b := s.dispatcher.broker
	if s.counted || b.MaxConnections == nil || !s.Authenticated() {
		return nil
	}
	user := bounds.Caller(s.Caller("").Principal)
	if user != "" { // package network has the limit for all
		b.connections.SetLimit(int64(b.MaxConnections()))
		if err := b.connections.Take(user, 1); err != nil {
			return err
		}
	}
	s.counted, s.user = true, user
	return nil
}

func (s *Session) uncountConnection() {
	if s.user != "" {
		s.dispatcher.broker.connections.Add(s.user, -1)
	}
}
