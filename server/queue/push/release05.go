package push

import "context"

// leader05 is the lease at a leader of release 0.5. Such a leader takes no acknowledgements with the
// credit, so the consumer sends them as ShareAcknowledge requests.
type leader05 uint64

func (l leader05) is(at *place) bool { return at.lease == uint64(l) }

// update05 recalls the acknowledgements that a leader had no service for, and sends the credit alone.
func (s *Session) update05(ctx context.Context, at *place, u update) error {
	s.acks.leader05 = leader05(at.lease)
	s.Recall()
	_, err := s.call(ctx, at.node, u)
	return err
}
