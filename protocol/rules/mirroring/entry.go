package mirroring

import (
	"fmt"

	"balsa/internal/wire"
)

// Entry is the payload of batch.KindMirror in a partition's log.
type Entry struct {
	Step Step
	// Epoch is the source's leader epoch of the batches that follow. Only StepCopy has it.
	Epoch int32
	// Open and Last are those of the State. Only StepPromote has them. A replica cannot derive them
	// from the log, because compaction may have changed the batches before it gets them.
	Open int32
	Last Batch
}

// Step says what an Entry does. Its values are stored.
type Step uint8

// The steps.
const (
	StepCopy    Step = iota + 1 // begins the phase Copying, or another epoch of the source
	StepForget                  // forgets the open transactions, whose records are deleted
	StepPromote                 // begins the phase Promoting
	StepFinish                  // forgets all producers, and begins the phase Promoted
)

const entryVersion = 1

// Fields implements wire.Message.
func (e *Entry) Fields(f *wire.Fields) {
	f.Version(entryVersion)
	switch wire.Byte(f, &e.Step); e.Step {
	case StepCopy:
		wire.Int(f, &e.Epoch)
	case StepPromote:
		wire.Int(f, &e.Open)
		e.Last.Fields(f)
	case StepForget, StepFinish:
	default:
		f.Fail(fmt.Errorf("unknown step %d", e.Step))
	}
}
