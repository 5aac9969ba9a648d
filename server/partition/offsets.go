package partition

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
)

// Special timestamps in ListOffsets.
const (
	LatestTimestamp                = -1
	EarliestTimestamp              = -2
	MaxTimestamp                   = -3 // KIP-734
	EarliestLocalTimestamp         = -4 // KIP-405
	LatestTieredTimestamp          = -5 // KIP-1005
	EarliestPendingUploadTimestamp = -6 // KIP-1023
)

// ListOffset answers ListOffsets for one partition. timestamp is in ms since 1970, or one of the
// constants above. The offset is -1 if no record qualifies. With readCommitted the partition ends
// at the last stable offset instead of the high watermark. A lookup by time may wait for the
// archive. Errors are those of Fetch.
func (p *Partition) ListOffset(timestamp int64, currentEpoch log.Epoch, readCommitted bool) (log.TimestampedOffset, error) {
	none := log.TimestampedOffset{Timestamp: -1, Offset: -1, Epoch: -1}
	g, l, err := p.leader(currentEpoch)
	if err == nil && p.isRegistryLog {
		// By this end the registry says that a schema does not exist. A deposed leader may lack the newest ones.
		err = p.confirmLeadership(g, l)
	}
	if err != nil {
		return none, err
	}
	end, start := p.highWatermark(), p.logStartOffset()
	if readCommitted {
		end = min(end, p.lastStableOffset())
	}
	var found log.TimestampedOffset
	var ok bool
	switch timestamp {
	case LatestTimestamp:
		return log.TimestampedOffset{Timestamp: -1, Offset: end, Epoch: l.Epoch}, nil
	case EarliestTimestamp, EarliestLocalTimestamp, LatestTieredTimestamp, EarliestPendingUploadTimestamp:
		o, ok := p.boundary(timestamp, start)
		if !ok {
			return none, nil
		}
		return log.TimestampedOffset{Timestamp: -1, Offset: o, Epoch: p.epochOf(o, l.Epoch)}, nil
	case MaxTimestamp:
		found, ok, err = p.maxTimestamp(start, end)
	default:
		if timestamp < 0 {
			return none, fmt.Errorf("%w: ListOffsets has no special timestamp %d", kerr.UnsupportedVersion, timestamp)
		}
		found, ok, err = p.offsetForTime(timestamp, start, end)
	}
	if err != nil {
		return none, readError(err)
	}
	if !ok {
		return none, nil
	}
	return found, nil
}

// boundary returns the offset of a special timestamp that names where a part of the log begins or
// ends. start is the log start offset.
func (p *Partition) boundary(timestamp int64, start log.Offset) (o log.Offset, ok bool) {
	archived, tiered := p.archived().End(), p.config.Load().Tiered
	switch timestamp {
	case EarliestLocalTimestamp:
		return max(start, p.plog.FirstOffset()), true
	case LatestTieredTimestamp:
		return archived - 1, tiered && archived > start
	case EarliestPendingUploadTimestamp:
		return max(start, archived), tiered
	}
	return start, true
}

// epochOf returns the epoch of the record at offset o, or the current epoch if o is yet to be
// written.
func (p *Partition) epochOf(o log.Offset, current log.Epoch) log.Epoch {
	epoch := current
	for _, e := range slices.Backward(p.epochs()) {
		epoch = e.Epoch
		if e.Offset <= o {
			break
		}
	}
	return epoch
}

// EpochEnd answers OffsetForLeaderEpoch (KIP-101, KIP-279). It returns the largest epoch in this
// log that is at most epoch, and the offset at which it ends. If the log has only later epochs,
// epoch ended at the log start offset. For an epoch that has not begun, and for the unknown epoch
// -1, it returns -1 and -1.
func (p *Partition) EpochEnd(currentEpoch, epoch log.Epoch) (log.Epoch, log.Offset, error) {
	_, l, err := p.leader(currentEpoch)
	if err != nil {
		return -1, -1, err
	}
	if epoch < 0 {
		return -1, -1, nil
	}
	e, end := p.epochEnd(epoch, l.Epoch)
	return e, end, nil
}

func (p *Partition) epochEnd(epoch, current log.Epoch) (log.Epoch, log.Offset) {
	if epoch > current {
		return -1, -1
	}
	if epoch == current {
		return epoch, p.plog.NextOffset()
	}
	if e, end, ok := p.plog.EpochEnd(epoch); ok {
		return e, max(end, p.logStartOffset())
	}
	next, epochs := p.plog.NextOffset(), p.epochs() // only the archive may have the epoch
	switch k := sort.Search(len(epochs), func(k int) bool { return epochs[k].Epoch > epoch }); k {
	case 0: // retention has deleted all records of this epoch and of the earlier ones
		return epoch, p.logStartOffset()
	case len(epochs): // the disk has no entry, and no later epoch has a record
		return epochs[k-1].Epoch, next
	default:
		return epochs[k-1].Epoch, max(epochs[k].Offset, p.logStartOffset())
	}
}

// DeleteRecords moves the log start offset of all replicas to before (-1: the high watermark) and
// returns the new one. Disk space is freed in whole segments. Errors: OFFSET_OUT_OF_RANGE beyond
// the high watermark, POLICY_VIOLATION from a mirror, from the log of the schema registry and if
// cleanup.policy is compact without delete, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT.
func (p *Partition) DeleteRecords(ctx context.Context, before log.Offset) (log.Offset, error) {
	g, _, err := p.leader(-1)
	if err != nil {
		return -1, err
	}
	if p.isRegistryLog {
		return -1, errRegistryLog
	}
	if err := p.admitWriter(); err != nil {
		return -1, err
	}
	if c := p.config.Load(); c.CleanupCompact && !c.CleanupDelete {
		return -1, fmt.Errorf("%w: topic %s has cleanup.policy=compact, which keeps the latest record of each key", kerr.PolicyViolation, p.Topic)
	}
	hw := p.highWatermark()
	if before == -1 {
		before = hw
	}
	if before < 0 || before > hw {
		return -1, fmt.Errorf("%w: cannot delete before offset %d, the high watermark is %d", kerr.OffsetOutOfRange, before, hw)
	}
	if before <= p.logStartOffset() {
		return p.logStartOffset(), nil
	}
	payload := binary.BigEndian.AppendUint64(nil, uint64(before))
	if err := g.Propose(batch.KindLogStart, payload).Wait(ctx); err != nil {
		return -1, produceError(err)
	}
	return p.logStartOffset(), nil
}
