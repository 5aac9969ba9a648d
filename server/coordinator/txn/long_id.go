package txn

import (
	"balsa/internal/wire"
	"balsa/protocol"
)

// TakeLeftOut returns the number of records that Replay has left out since the last call because
// their transactional ids are too long, and an example.
func (s *State) TakeLeftOut() wire.LeftOut { return s.leftOut.Reset() }

// longID returns the transactional id of a record, and whether it is longer than the protocol
// allows. The id of an open transaction is never too long: its partitions still need their
// markers.
func longID(record []byte) (id []byte, tooLong bool) {
	d := wire.Decoder{B: record}
	kind, version := recordKind(d.U8()), d.U8()
	if kind != recordTransactionChanged || version != recordVersion {
		return nil, false
	}
	id = d.Take(d.Uvarint())
	status := Status(d.U8())
	return id, d.Err == nil && len(id) > protocol.MaxString && !status.open()
}
