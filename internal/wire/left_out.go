package wire

// LeftOut counts records that a state machine ignored while replaying its log, because they name
// something with more bytes than a request may have. Stored logs may have such names.
type LeftOut struct {
	Records int
	Example string // the beginning of the first name
}

// exampleBytes is the length of LeftOut.Example at most.
const exampleBytes = 64

// Add counts a record.
func (l *LeftOut) Add(name []byte) {
	if l.Records++; l.Records == 1 {
		l.Example = string(name[:min(len(name), exampleBytes)])
	}
}

// Reset returns l, and sets it to zero.
func (l *LeftOut) Reset() LeftOut {
	counted := *l
	*l = LeftOut{}
	return counted
}
