package handler

import "balsa/server/access"

// Peer tells who is at the other end of a connection.
type Peer struct {
	Software // of the client's library
	User     string
	ClientID string
	Listener string
}

// Peer returns who sent the last request of the connection. Before the first one only the listener is
// known. Safe for concurrent use.
func (s *Session) Peer() Peer {
	p := Peer{Software: s.Software(), Listener: s.connection.Listener}
	if caller := s.latest.Load(); caller != nil {
		p.User, p.ClientID = caller.Principal.Name, caller.ClientID
	}
	return p
}

// note remembers the caller of a request. Connections rarely change theirs, so this costs a comparison.
func (s *Session) note(caller access.Caller) access.Caller {
	if last := s.latest.Load(); last == nil || *last != caller {
		kept := caller
		s.latest.Store(&kept)
	}
	return caller
}
