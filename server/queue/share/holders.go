package share

import "iter"

// HeldBy yields the runs that a member has acquired, in ascending order. The Leader must not change
// meanwhile.
func (l *Leader) HeldBy(member string) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		l.index.held.AscendGreaterOrEqual(holding{member: member}, func(h holding) bool {
			return h.member == member && yield(l.At(h.first))
		})
	}
}

// Holders returns the members that have acquired records, sorted. It takes one search for each.
func (l *Leader) Holders() (members []string) {
	for from, found := "", true; found; {
		found = false
		l.index.held.AscendGreaterOrEqual(holding{member: from}, func(h holding) bool {
			members, from, found = append(members, h.member), h.member+"\x00", true
			return false
		})
	}
	return members
}

// AppendAck adds an offset to ascending acknowledgements that have one type each.
func AppendAck(acks []Ack, offset Offset, kind AckType) []Ack {
	if n := len(acks) - 1; n >= 0 && acks[n].Last+1 == offset && acks[n].Types[0] == kind {
		acks[n].Last = offset
		return acks
	}
	return append(acks, Ack{First: offset, Last: offset, Types: []AckType{kind}})
}
