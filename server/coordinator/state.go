package coordinator

import (
	"errors"
	"fmt"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
)

// state is the durable state of a shard: its groups and its transactions. Both are built from the
// same log.
type state struct {
	group *group.State
	txn   *txn.State
}

func newState() *state { return &state{group: group.NewState(), txn: txn.NewState()} }

// The first record of an entry is its head, with the epoch in which the entry was decided. The
// first byte of a record is its kind. This one is above all kinds of the packages group and txn.
const (
	recordEntryHead  = 255
	entryHeadVersion = 1
)

// errVoid is the outcome of an entry that was written in a later epoch than it was decided in.
var errVoid = errors.New("the entry was decided in an earlier epoch than it was written in")

// buildEntry returns an entry with a head and the given records. The entry also reserves a number
// of offsets behind its records. Package offsets shows keys there that have no record of their own.
func buildEntry(decided log.Epoch, records [][]byte, now time.Time, reserve int) batch.Batch {
	e := wire.Encoder{B: []byte{recordEntryHead, entryHeadVersion}}
	e.Uvarint(uint64(decided))
	values := make([][]byte, 0, 1+len(records))
	b := batch.Build(append(append(values, e.B), records...), now.UnixMilli())
	if reserve > 0 {
		b.Reserve(int64(1 + len(records) + reserve))
	}
	return b
}

// apply replays the records of an entry. written is the epoch of the entry in the log.
func (s *state) apply(entry batch.Batch, written log.Epoch) error {
	records, err := entryRecords(entry, written)
	if err != nil {
		return err
	}
	for _, r := range records {
		if err := s.replay(r); err != nil {
			return err
		}
	}
	return nil
}

// entryRecords returns the records of an entry without its head. written is the epoch of the entry
// in the log.
//
// An entry that was decided in an earlier epoch is void: it has no records. Its leader lost the
// leadership and won it again without noticing, so it did not know the entries in between. Entries
// without a head always count.
func entryRecords(entry batch.Batch, written log.Epoch) ([][]byte, error) {
	values, err := entry.Values()
	if err != nil {
		return nil, fmt.Errorf("read entry: %w", err)
	}
	if len(values) == 0 || len(values[0]) == 0 || values[0][0] != recordEntryHead {
		return values, nil
	}
	decided, err := decodeEntryHead(values[0])
	if err != nil || decided != written {
		return nil, err
	}
	return values[1:], nil
}

func (s *state) replay(record []byte) error {
	if len(record) > 0 && record[0] >= txn.FirstRecordKind {
		return s.txn.Replay(record)
	}
	return s.group.Replay(record)
}

func decodeEntryHead(b []byte) (log.Epoch, error) {
	d := wire.Decoder{B: b[1:]}
	if v := d.U8(); d.Err == nil && v != entryHeadVersion {
		return 0, fmt.Errorf("coordinator entry has version %d, this release reads %d", v, entryHeadVersion)
	}
	epoch := d.Uvarint()
	if err := d.End(); err != nil {
		return 0, fmt.Errorf("decode head of coordinator entry: %w", err)
	}
	return log.Epoch(epoch), nil
}

// snapshotVersion is the first byte of a shard's snapshot. Stored snapshots without
// transactions begin with the version of the groups' snapshot, which is below 128.
const snapshotVersion = 128

// snapshot returns the version, the groups' snapshot with its length, and the transactions'
// snapshot with its length.
func (s *state) snapshot() []byte {
	e := wire.Encoder{B: []byte{snapshotVersion}}
	e.Bytes(s.group.Snapshot())
	e.Bytes(s.txn.Snapshot())
	return e.B
}

// restore replaces the state by that of a snapshot, or by the empty state for nil. After an error
// the state must not be used.
func (s *state) restore(snapshot []byte) error {
	if len(snapshot) == 0 || snapshot[0] < snapshotVersion {
		return errors.Join(s.group.Restore(snapshot), s.txn.Restore(nil))
	}
	d := wire.Decoder{B: snapshot}
	if v := d.U8(); v != snapshotVersion {
		return fmt.Errorf("coordinator snapshot has version %d, this release reads %d", v, snapshotVersion)
	}
	groups, transactions := d.Bytes(), d.Bytes()
	if err := d.End(); err != nil {
		return fmt.Errorf("restore coordinator snapshot: %w", err)
	}
	return errors.Join(s.group.Restore(groups), s.txn.Restore(transactions))
}
