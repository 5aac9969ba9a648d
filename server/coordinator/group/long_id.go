package group

import (
	"balsa/internal/wire"
	kafka "balsa/protocol"
)

// maxID is the maximum length of a group id or a member id in bytes.
const maxID = kafka.MaxString

// TakeLeftOut returns the records that were skipped since the last call because their group id is
// longer than maxID. Such groups would make ListGroups unreadable for older clients.
func (s *State) TakeLeftOut() wire.LeftOut { return s.leftOut.Reset() }

// groupID returns the id of a record's group; nil if the record has none or cannot be decoded.
func groupID(record []byte) []byte {
	d := wire.Decoder{B: record}
	kind, version := recordKind(d.U8()), d.U8()
	switch {
	case version != recordVersion, kind == recordTransactionEnded, kind == recordProducerForgotten:
		return nil
	case kind == recordOffsetPending:
		d.Varint() // producer id
		d.Varint() // its epoch
	}
	return d.Take(d.Uvarint())
}
