package partition

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/partition/replica"
)

// FetchArgs is a request to read one partition.
type FetchArgs struct {
	Offset             log.Offset
	MaxBytes           int
	MinOne             bool      // return the first batch even if it is larger than MaxBytes (KIP-74)
	CurrentLeaderEpoch log.Epoch // -1: not checked
	LastFetchedEpoch   log.Epoch // -1: no divergence check
	ReadCommitted      bool
	Follower           bool // a follower may answer, too (KIP-392)
	Waits              bool // the client is ready to wait for records, so it is a consumer: see Idle
	// Verified leaves out a damaged batch and all behind it. The records are copied into memory for that.
	Verified bool
}

// Fetched is the result of a Fetch. The caller releases Slice.
type Fetched struct {
	Slice            log.Slice
	HighWatermark    log.Offset
	LastStableOffset log.Offset
	LogStartOffset   log.Offset
	// Aborted lists the aborted transactions that may have records in Slice, ordered by the offsets
	// of their markers. It is set only with ReadCommitted.
	Aborted []log.AbortedTxn
	// DivergingEpoch is >= 0 if the fetcher's log diverged from this one (KIP-595). It is the
	// largest epoch that both logs may share. In this log it ends at DivergingEnd.
	DivergingEpoch log.Epoch
	DivergingEnd   log.Offset
	// Loading says that the records are on their way from the archive. Their arrival counts among
	// the partition's Changes, and wakes its Waiters.
	Loading bool
}

// Fetch reads committed records as ranges of files. Errors: NOT_LEADER_OR_FOLLOWER,
// OFFSET_OUT_OF_RANGE, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, KAFKA_STORAGE_ERROR. With
// OFFSET_OUT_OF_RANGE the offsets in Fetched are set, too.
func (p *Partition) Fetch(a FetchArgs) (Fetched, error) {
	l, following, err := p.reader(a)
	if err != nil {
		return Fetched{HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, DivergingEpoch: -1}, err
	}
	if a.Waits {
		p.fetched.Note()
	}
	hw := p.highWatermark()
	stable := min(p.lastStableOffset(), hw)
	f := Fetched{HighWatermark: hw, LastStableOffset: stable, LogStartOffset: p.logStartOffset(), DivergingEpoch: -1}
	if a.LastFetchedEpoch >= 0 && !following { // only the leader knows where its own epoch ends
		epoch, end := p.epochEnd(a.LastFetchedEpoch, l.Epoch)
		if epoch < 0 {
			return f, fmt.Errorf("%w: the leader has not reached epoch %d", kerr.OffsetOutOfRange, a.LastFetchedEpoch)
		}
		if epoch < a.LastFetchedEpoch || end < a.Offset {
			f.DivergingEpoch, f.DivergingEnd = epoch, end
			return f, nil
		}
	}
	// As in Kafka, this applies to a follower, too: leaders send consumers only to replicas that
	// have the offset. A consumer that gets this error asks the leader again (KIP-392).
	if a.Offset < f.LogStartOffset || a.Offset > p.plog.NextOffset() {
		return f, kerr.OffsetOutOfRange
	}
	limit := hw
	if a.ReadCommitted {
		limit = stable
	}
	if a.Offset >= limit {
		return f, nil
	}
	f.Slice, f.Aborted, err = p.read(a.Offset, limit, a.MaxBytes, a.MinOne, a.ReadCommitted)
	if f.Loading = errors.Is(err, replica.ErrLoading); f.Loading {
		return f, nil
	}
	if err == nil && a.Verified {
		f.Slice, err = intactCopy(f.Slice)
	}
	return f, err
}

// intactCopy releases a slice, and returns its batches up to the first damaged one.
func intactCopy(s log.Slice) (log.Slice, error) {
	if s.Bytes == 0 {
		return s, nil
	}
	defer s.Release()
	data, err := s.AppendIntact(nil)
	if err != nil {
		return log.Slice{}, readError(err)
	}
	intact := log.InMemory(data, nil)
	intact.NextOffset = s.NextOffset
	return intact, nil
}

// read reads batches between two offsets. With committed it also returns the aborted transactions
// among them. It does not wait for the archive. Errors: OFFSET_OUT_OF_RANGE, and
// KAFKA_STORAGE_ERROR, which may wrap replica.ErrLoading.
func (p *Partition) read(from, limit log.Offset, maxBytes int, minOne, committed bool) (s log.Slice, aborted []log.AbortedTxn, err error) {
	s, aborted, err = p.readLocal(from, limit, maxBytes, minOne, committed)
	if errors.Is(err, log.ErrOffsetOutOfRange) && p.logStartOffset() <= from && from < p.archived().End() {
		s, aborted, err = p.readArchive(from, limit, maxBytes, minOne, committed)
	}
	if errors.Is(err, log.ErrOffsetOutOfRange) && p.lacks(from) {
		// After OFFSET_OUT_OF_RANGE a consumer would skip records that other replicas have.
		err = fmt.Errorf("%w: the file with offset %d is missing", log.ErrCorrupt, from)
	}
	if err != nil {
		return log.Slice{}, nil, readError(err)
	}
	return s, aborted, nil
}

// lacks reports whether this replica should have a record that is older than its first file.
func (p *Partition) lacks(o log.Offset) bool {
	return o < p.plog.FirstOffset() && o >= max(p.localStart(), p.archived().End())
}

func (p *Partition) readLocal(from, limit log.Offset, maxBytes int, minOne, committed bool) (log.Slice, []log.AbortedTxn, error) {
	p.eviction.read.Store(true)
	if committed {
		return p.plog.ReadCommitted(from, limit, maxBytes, minOne)
	}
	s, err := p.plog.Read(from, limit, maxBytes, minOne)
	return s, nil, err
}

// reader returns the leadership if this replica may answer a fetch: as the leader, or as a follower
// that knows its leader. The high watermark of a follower is never above the leader's.
func (p *Partition) reader(a FetchArgs) (l raft.Leadership, following bool, err error) {
	_, l, err = p.leader(a.CurrentLeaderEpoch)
	if err == nil || !a.Follower || !errors.Is(err, kerr.NotLeaderForPartition) {
		return l, false, err
	}
	if g := p.group.Load(); g == nil || l.Leader == raft.NoNode || l.Leader == g.Host() {
		return l, false, err
	}
	return l, true, nil
}

// HasUpTo says whether this replica leads and knows that node stores every record before offset o.
func (p *Partition) HasUpTo(node raft.NodeID, o log.Offset) bool {
	g, _, err := p.leader(-1)
	if err != nil {
		return false
	}
	for _, m := range g.Progress() {
		if m.Node == node {
			return m.Match > 0 && m.Offset >= o
		}
	}
	return false
}

func readError(err error) error {
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		return kerr.OffsetOutOfRange // trimmed since the check
	}
	return fmt.Errorf("%w: %w", kerr.KafkaStorageError, err)
}
