package batch

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Kind distinguishes data batches from internal ones, which Raft and balsa itself write to the log.
type Kind uint8

// The kinds of batches. Their values are stored on disk.
const (
	KindData          Kind = iota // a producer's batch. Only it and KindGap consume offsets
	KindNoop                      // Raft: first entry of a leader's term
	KindBarrier                   // Raft
	KindConfiguration             // Raft: payload is the membership
	KindLogStart                  // a new log start offset; the payload is 8 bytes, big endian
	KindShare                     // state of share groups
	KindGap                       // replaces entries that compaction removed, or skips offsets: see Gap
	KindCompaction                // the offset up to which the partition may be compacted; the payload belongs to server/partition
	KindArchive                   // changes the list of archived segments
	KindBackup                    // how far the backup has this log; only the last one counts
	KindSkippedTick               // a schedule sends no message for a tick; the payload belongs to server/partition
	KindReclaim                   // the offset below which a queue may remove finished records; the payload belongs to server/partition
	KindMirror                    // a step of a mirror; the payload is a mirroring.Entry
)

// MaxGap is the largest number of entries in one gap. It limits the work that a few bytes from
// another node can cause.
const MaxGap = 4096

// maxKind is the largest value of the field. Unknown kinds up to it are accepted, because a newer
// version may have written them.
const maxKind = 255

const internalAttributes = AttrControl | attrInternal

// Internal makes an internal batch, which consumes no offset (lastOffsetDelta -1, count 0). The
// kind is stored in the field producerEpoch. The result depends on kind and payload only, so that
// every replica writes the same bytes. Internal panics for KindData.
func Internal(kind Kind, payload []byte) Batch {
	if kind == KindData {
		panic("batch: data is not an internal kind")
	}
	b := make(Batch, HeaderLen+len(payload))
	b[posMagic] = Magic
	binary.BigEndian.PutUint16(b[posAttributes:], internalAttributes)
	binary.BigEndian.PutUint32(b[posLastOffsetDelta:], ^uint32(0))
	binary.BigEndian.PutUint64(b[posBaseTimestamp:], ^uint64(0))
	binary.BigEndian.PutUint64(b[posMaxTimestamp:], ^uint64(0))
	binary.BigEndian.PutUint64(b[posProducerID:], ^uint64(0))
	binary.BigEndian.PutUint16(b[posProducerEpoch:], uint16(kind))
	binary.BigEndian.PutUint32(b[posBaseSequence:], ^uint32(0))
	copy(b[HeaderLen:], payload)
	b.seal()
	return b
}

// Gap makes a batch that replaces a run of entries that compaction removed. It takes their Raft
// indexes (entries, 1 to MaxGap) and their offsets (offsets, 0 to 2³¹-1). All of them must have the
// same epoch. The number of entries is stored in the field producerId, that of the offsets, minus
// one, in lastOffsetDelta. So the header is sufficient to find the next batch.
func Gap(entries, offsets int64) Batch {
	if entries < 1 || entries > MaxGap || offsets < 0 || offsets > math.MaxInt32 {
		panic(fmt.Sprintf("batch: gap of %d entries and %d offsets", entries, offsets))
	}
	b := Internal(KindGap, nil)
	binary.BigEndian.PutUint32(b[posLastOffsetDelta:], uint32(int32(offsets-1)))
	binary.BigEndian.PutUint64(b[posProducerID:], uint64(entries))
	b.seal()
	return b
}

// InternalPayload returns the payload that was given to Internal, as a sub-slice.
func (b Batch) InternalPayload() []byte { return b.Payload() }
