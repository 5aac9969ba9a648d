package delivery

import (
	"errors"
	"fmt"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/server/queue/share"
)

// operation is the change that an entry makes to the state of its group. The values are stored on
// disk.
type operation uint8

const (
	opInitialise operation = iota + 1 // make a state; if there is one, only set its epoch
	opReset                           // replace the state by a new one that starts at an offset
	opDelete                          // delete the state
	opChange                          // apply a share.Change
	opSnapshot                        // replace the state by the one in the entry: see ProposeSnapshots
)

// entry is the payload of batch.KindShare: a leader's decision about one share group.
type entry struct {
	op     operation
	group  string
	epoch  share.Epoch      // opInitialise, opReset, opDelete
	start  log.Offset       // opInitialise, opReset
	change share.Change     // opChange
	state  *share.Partition // opSnapshot
}

// entryVersion is that of an entry with an epoch. One without has version 1.
const entryVersion = 2

// hasEpoch says whether the operation was asked for by a group's coordinator, whose requests have
// epochs.
func (o operation) hasEpoch() bool { return o == opInitialise || o == opReset || o == opDelete }

func (e *entry) encode() []byte {
	w := wire.Encoder{}
	if e.op.hasEpoch() {
		w.U8(entryVersion)
	} else {
		w.U8(1)
	}
	w.U8(byte(e.op))
	w.Str(e.group)
	if e.op.hasEpoch() {
		e.epoch.AppendTo(&w)
	}
	switch e.op {
	case opInitialise, opReset:
		w.Varint(int64(e.start))
	case opChange:
		w.B = e.change.AppendTo(w.B)
	case opSnapshot:
		w.B = e.state.AppendTo(w.B)
	case opDelete:
	}
	return w.B
}

var errEntry = errors.New("malformed share group entry")

func decodeEntry(b []byte) (entry, error) {
	e, d, err := decodeEntryHeader(b)
	if err != nil {
		return entry{}, err
	}
	switch e.op {
	case opInitialise, opReset:
		e.start = log.Offset(d.Varint())
		if e.start < 0 {
			d.Fail(fmt.Errorf("start offset %d", e.start))
		}
	case opChange:
		if e.change, err = share.DecodeChange(d.B); err != nil {
			return entry{}, fmt.Errorf("%w: %w", errEntry, err)
		}
		d.B = nil
	case opSnapshot:
		if e.state, d.B, err = share.Decode(d.B); err != nil {
			return entry{}, fmt.Errorf("%w: %w", errEntry, err)
		}
	case opDelete:
	default:
		d.Fail(fmt.Errorf("operation %d", e.op))
	}
	if err := d.End(); err != nil {
		return entry{}, fmt.Errorf("%w: %w", errEntry, err)
	}
	return e, nil
}

// decodeEntryHeader decodes the operation, the group and the epoch. The returned decoder continues
// with the rest of the entry.
func decodeEntryHeader(b []byte) (entry, wire.Decoder, error) {
	d := wire.Decoder{B: b}
	version := d.U8()
	e := entry{op: operation(d.U8()), group: d.Str()}
	if d.Err == nil && (version == 0 || version > entryVersion || version > 1 && !e.op.hasEpoch()) {
		return entry{}, d, fmt.Errorf("%w: version %d, this release reads versions 1 to %d", errEntry, version, entryVersion)
	}
	if version > 1 {
		e.epoch = share.DecodeEpoch(&d)
	}
	if d.Err != nil {
		return entry{}, d, fmt.Errorf("%w: %w", errEntry, d.Err)
	}
	return e, d, nil
}

// ParseEntry tells compaction which earlier entries an entry replaces. It returns false for entries
// of a later version.
func ParseEntry(payload []byte) (log.ShareEntry, bool) {
	e, _, err := decodeEntryHeader(payload)
	if err != nil {
		return log.ShareEntry{}, false
	}
	switch e.op {
	case opInitialise, opChange:
		return log.ShareEntry{Group: e.group}, true
	case opReset, opSnapshot:
		return log.ShareEntry{Group: e.group, Replaces: true}, true
	case opDelete:
		return log.ShareEntry{Group: e.group, Replaces: true, Deletes: true}, true
	default:
		return log.ShareEntry{}, false
	}
}
