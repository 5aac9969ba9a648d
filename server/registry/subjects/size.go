package subjects

// Estimates of memory, for bounds.Schemas.
const (
	subjectBytes   = 160
	versionBytes   = 80
	schemaBytes    = 400
	referenceBytes = 64
	entryBytes     = 160

	// The log keeps all entries, and each start reads them. So this part of an entry counts for ever.
	historyDivisor = 16
)

// identitySize counts the metadata several times, because its properties are also kept in a map.
func (s *Schema) identitySize() int64 { return int64(schemaBytes + 6*len(s.Metadata) + len(s.RuleSet)) }

func (s *Schema) textSize() int64 {
	n := len(s.Text) + len(s.Serialized)
	for _, ref := range s.References {
		n += referenceBytes + len(ref.Name) + len(ref.Subject)
	}
	return int64(n)
}

func (e *Entry) size() int64 {
	n := int64(entryBytes + len(e.Subject) + versionBytes*len(e.Put))
	if e.Schema != nil {
		n += e.Schema.identitySize() + e.Schema.textSize()
	}
	return n
}

// Growth estimates how much an entry adds. It is 0 for a deletion, which no limit may refuse.
func (e *Entry) Growth() int64 {
	if e.deletes {
		return 0
	}
	return e.size() + e.size()/historyDivisor
}

// Sizes reports how much each subject counts.
func (s *State) Sizes(add func(subject string, n int64)) {
	for name, b := range s.subjects {
		add(name, b.size)
	}
}
