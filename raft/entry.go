package raft

import (
	"encoding/binary"
	"fmt"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/batch"
)

// entryForm says what the Data of a library entry is, and so how the log stores it.
type entryForm uint8

const (
	// formRaft is an entry of the library itself: a no-op, a barrier or a change of members.
	formRaft entryForm = iota
	// formProposed is a producer's batch. This replica leads, and assigns its offsets and epoch.
	formProposed
	// formReplicated is a producer's batch as the leader has stored it.
	formReplicated
	// formUrgent is formReplicated for a batch that must be stored although space is low, see
	// Host.useReserve.
	formUrgent
	// formInternal is the payload of one of balsa's internal entries.
	formInternal
	// formGap is an entry that compaction removed. The last entry of each gap has the gap's batch
	// as its Data, the others have none.
	formGap
)

// The library carries the form of an entry of type LogCommand in its Extensions. The first byte is
// one of these, or the batch.Kind of an internal entry. No Extensions mean formProposed.
//
// A proposal may add conditions: the epoch in which it must be written (4 bytes), and the offset
// that the next record must have then (8 bytes). See Group.ProposeIn and Group.ProposeBehind.
var (
	stamped  = []byte{0xff} // formReplicated
	refused  = []byte{0xfe} // set by blankStale: the conditions were not met
	reserved = []byte{0xfd} // formUrgent
)

func formOf(l *hraft.Log) entryForm {
	switch {
	case l.Type != hraft.LogCommand:
		return formRaft
	case len(l.Extensions) == 0:
		return formProposed
	}
	switch l.Extensions[0] {
	case byte(batch.KindData):
		return formProposed
	case stamped[0]:
		return formReplicated
	case reserved[0]:
		return formUrgent
	case byte(batch.KindGap):
		return formGap
	default:
		return formInternal
	}
}

// decidedIn returns the Extensions of an entry that may be written only in one epoch.
func decidedIn(epoch log.Epoch, kind batch.Kind) []byte {
	return binary.BigEndian.AppendUint32([]byte{byte(kind)}, uint32(epoch))
}

// decidedBehind returns the Extensions of an entry that may be written only in one epoch, and only
// while end is the log's next offset.
func decidedBehind(epoch log.Epoch, end log.Offset, kind batch.Kind) []byte {
	return binary.BigEndian.AppendUint64(decidedIn(epoch, kind), uint64(end))
}

// blankStale replaces an entry whose conditions are not met by an empty one, because the library
// requires that something is stored. next is the log's next offset. The proposer learns of it by
// isRefused. It runs on the library's main goroutine, before anybody else reads the entry.
func blankStale(l *hraft.Log, next log.Offset) {
	if l.Type != hraft.LogCommand || meetsConditions(l.Extensions, l.Term, next) {
		return
	}
	l.Extensions[0] = refused[0] // Proposal.extensions shares these bytes
	l.Type, l.Data, l.Extensions = hraft.LogNoop, nil, nil
}

// meetsConditions reports whether an entry with these Extensions may be written in a term, while next
// is the log's next offset.
func meetsConditions(extensions []byte, term uint64, next log.Offset) bool {
	const inEpoch, behind = 1 + 4, 1 + 4 + 8
	if n := len(extensions); n != inEpoch && n != behind {
		return true
	}
	return uint64(binary.BigEndian.Uint32(extensions[1:])) == term &&
		(len(extensions) == inEpoch || log.Offset(binary.BigEndian.Uint64(extensions[inEpoch:])) == next)
}

// isRefused reports whether blankStale has replaced the entry with these Extensions.
func isRefused(extensions []byte) bool { return len(extensions) > 0 && extensions[0] == refused[0] }

// toBatch returns the batch that the log stores for an entry that is not a gap.
func toBatch(l *hraft.Log) (batch.Batch, error) {
	switch formOf(l) {
	case formProposed, formReplicated, formUrgent:
		return batch.Batch(l.Data), nil
	case formInternal:
		return batch.Internal(batch.Kind(l.Extensions[0]), l.Data), nil
	}
	switch l.Type {
	case hraft.LogNoop:
		return batch.Internal(batch.KindNoop, nil), nil
	case hraft.LogBarrier:
		return batch.Internal(batch.KindBarrier, nil), nil
	case hraft.LogConfiguration:
		return batch.Internal(batch.KindConfiguration, l.Data), nil
	default:
		return nil, fmt.Errorf("entry %d: unsupported raft entry type %s", l.Index, l.Type)
	}
}

// unwrapInternal is the inverse of toBatch for internal batches: it returns an entry's Type, Data
// and Extensions.
func unwrapInternal(b batch.Batch) (hraft.LogType, []byte, []byte) {
	kind := b.Header().Kind
	switch kind {
	case batch.KindNoop:
		return hraft.LogNoop, nil, nil
	case batch.KindBarrier:
		return hraft.LogBarrier, nil, nil
	case batch.KindConfiguration:
		return hraft.LogConfiguration, b.InternalPayload(), nil
	default:
		return hraft.LogCommand, b.InternalPayload(), []byte{byte(kind)}
	}
}

// gapEntry returns the library's entry for one that compaction removed. It is a command, so that
// the state machine learns of the gap.
func gapEntry(index, term uint64) hraft.Log {
	return hraft.Log{Index: index, Term: term, Type: hraft.LogCommand, Extensions: []byte{byte(batch.KindGap)}}
}

func changesMembers(l *hraft.Log) bool { return l.Type == hraft.LogConfiguration }
