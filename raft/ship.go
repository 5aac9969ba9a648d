package raft

import (
	"fmt"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
)

// sendEntries sends the entries of req in requests of at most requestBytes, one after another.
func (t *groupTransport) sendEntries(s *session, n NodeID, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse,
) error {
	h := appendHeader{
		group: t.group, term: req.Term, prevIndex: req.PrevLogEntry, prevTerm: req.PrevLogTerm, batches: t.plog != nil,
	}
	rest := req.Entries
	for {
		h.reserve = t.host.useReserve(t.group)
		body, records, sent, err := t.chunk(&h, req.LeaderCommitIndex, rest)
		if err != nil {
			return err
		}
		t.throttleTo(t.ctx, n, records.Bytes)
		answer, err := s.conns[appendClass(t.group, records.Bytes)].request(t.ctx, frameAppend, body, records)
		records.Release()
		if err != nil {
			return err
		}
		*resp, err = decodeAppendResponse(n, answer)
		t.host.pool.Put(answer)
		if err != nil {
			return err
		}
		if !resp.Success || sent >= len(rest) {
			return nil
		}
		h.prevIndex, h.prevTerm = rest[sent-1].Index, rest[sent-1].Term
		rest = rest[sent:]
	}
}

// chunk prepares the next request of a run of entries, and returns how many entries it covers. If
// it ends within a gap, the whole gap is sent, and the request covers more than rest has. The
// follower then receives some entries twice, which is harmless.
func (t *groupTransport) chunk(h *appendHeader, commit uint64, rest []*hraft.Log) ([]byte, *log.Slice, int, error) {
	sent := len(rest)
	records := &log.Slice{}
	if len(rest) > 0 && t.plog != nil {
		first, last := log.Index(rest[0].Index), log.Index(rest[len(rest)-1].Index)
		s, through, err := t.plog.ReadEntries(first, last, requestBytes)
		if err != nil {
			return nil, nil, 0, fmt.Errorf("read entries %d-%d to replicate: %w", first, last, err)
		}
		*records, sent = s, int(through-first)+1
		h.lastTerm = rest[min(sent, len(rest))-1].Term
	}
	h.count = uint32(sent)
	// The follower commits up to the smaller of this index and its own last one (raft.go,
	// appendEntries). But its log may conflict with this one after the entries of this request. So
	// the index never exceeds the last of them.
	h.commitIndex = min(commit, h.prevIndex+uint64(sent))
	body := wire.Append(make([]byte, 0, appendHeaderLen), h)
	if t.plog == nil {
		for _, l := range rest {
			body = wire.Append(body, (*metadataEntry)(l))
		}
	}
	return body, records, sent, nil
}
