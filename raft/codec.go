package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// decodeBody reads a message from the beginning of a frame's body. Bytes after it are no error, so
// that a later release can add fields.
func decodeBody(body []byte, m wire.Message) error {
	d := wire.Decoder{B: body}
	m.Fields(d.Fields())
	return frameErr(d.Err)
}

// frameErr marks an error of decoding as an link.ErrMalformed. An implausible term is well formed.
func frameErr(err error) error {
	if err == nil || errors.Is(err, link.ErrMalformed) || errors.Is(err, errTerm) {
		return err
	}
	return fmt.Errorf("%w: %w", link.ErrMalformed, err)
}

func groupFields(f *wire.Fields, g *GroupID) {
	wire.ID(f, &g.Topic)
	wire.Fixed32(f, &g.Partition)
}

// termField is a term. Reading an implausible one is an error.
func termField(f *wire.Fields, term *uint64) {
	if wire.Fixed64(f, term); f.Reading() {
		if err := checkTerm(*term); err != nil {
			f.Fail(err)
		}
	}
}

// bytesField is a length of four bytes, and the bytes. When reading, they share the body's memory.
func bytesField(f *wire.Fields, b *[]byte) {
	n := uint32(len(*b))
	wire.Fixed32(f, &n)
	f.Raw(b, uint64(n))
}

// appendHeader is an AppendEntries request without its entries.
type appendHeader struct {
	group       GroupID
	term        uint64
	prevIndex   uint64
	prevTerm    uint64
	commitIndex uint64
	count       uint32
	// lastTerm is the term of the last entry, if the entries are batches. The library chooses the
	// entries before it waits for a link. Meanwhile a later leader may have replaced them in this
	// log. The follower notices by this term: if two logs have an entry with the same index and
	// term, all entries before it are the same.
	lastTerm uint64
	// batches means that the entries are stored record batches, copied from the log. Otherwise, in
	// the metadata group, they are encoded one by one.
	batches bool
	// reserve means that the follower must store the batches although its space is low, see
	// Host.useReserve.
	reserve bool
	// ahead means that the request before this one was not answered when this one left. It may arrive
	// later than this one, see arrivals.
	ahead bool
}

// lastIndex returns the index of the request's last entry.
func (h *appendHeader) lastIndex() uint64 { return h.prevIndex + uint64(h.count) }

const appendHeaderLen = groupIDLen + 8 + 8 + 8 + 8 + 4 + 8 + 1

// Fields implements wire.Message.
func (h *appendHeader) Fields(f *wire.Fields) {
	groupFields(f, &h.group)
	termField(f, &h.term)
	wire.Fixed64(f, &h.prevIndex)
	wire.Fixed64(f, &h.prevTerm)
	wire.Fixed64(f, &h.commitIndex)
	wire.Fixed32(f, &h.count)
	wire.Fixed64(f, &h.lastTerm)
	f.Bits(&h.batches, &h.reserve, &h.ahead) // a later release may add flags
}

// metadataEntry is an entry of the metadata group in an append request.
type metadataEntry hraft.Log

// Fields implements wire.Message.
func (l *metadataEntry) Fields(f *wire.Fields) {
	termField(f, &l.Term)
	wire.Byte(f, &l.Type)
	bytesField(f, &l.Extensions)
	bytesField(f, &l.Data)
}

// decodeAppend decodes the body of an append request. The entries use the memory of body.
func decodeAppend(from NodeID, body []byte) (appendHeader, *hraft.AppendEntriesRequest, error) {
	d := &wire.Decoder{B: body}
	var h appendHeader
	h.Fields(d.Fields())
	req := &hraft.AppendEntriesRequest{
		RPCHeader: rpcHeader(from), Term: h.term, PrevLogEntry: h.prevIndex, PrevLogTerm: h.prevTerm,
		LeaderCommitIndex: h.commitIndex,
	}
	most := int64(len(d.B))
	if h.batches {
		most = min(most/batch.HeaderLen*batch.MaxGap, mostAppendEntries+batch.MaxGap)
	}
	if int64(h.count) > most {
		d.Fail(fmt.Errorf("%w: %d entries in %d bytes", link.ErrMalformed, h.count, len(d.B)))
	}
	if d.Err != nil {
		return h, nil, frameErr(d.Err)
	}
	logs := make([]hraft.Log, h.count)
	req.Entries = make([]*hraft.Log, h.count)
	for i := range logs {
		logs[i].Index = h.prevIndex + 1 + uint64(i)
		req.Entries[i] = &logs[i]
	}
	for rest := logs; len(rest) > 0 && d.Err == nil; {
		if h.batches {
			rest = rest[decodeBatch(d, rest, &h):]
		} else {
			(*metadataEntry)(&rest[0]).Fields(d.Fields())
			rest = rest[1:]
		}
	}
	if d.End() == nil && h.batches {
		d.Fail(h.checkTerms(logs))
	}
	return h, req, frameErr(d.Err)
}

// checkTerms checks that the entries are those that the leader's library chose, see lastTerm. Terms
// never fall from one entry to the next, and never exceed the leader's term.
func (h *appendHeader) checkTerms(logs []hraft.Log) error {
	last := h.prevTerm
	for i := range logs {
		if l := &logs[i]; l.Term < last || l.Term > h.term {
			return fmt.Errorf("%w: entry %d has term %d, after one of term %d from a leader of term %d",
				link.ErrMalformed, l.Index, l.Term, last, h.term)
		}
		last = logs[i].Term
	}
	if len(logs) > 0 && last != h.lastTerm {
		return fmt.Errorf("%w: entry %d has term %d instead of %d: a later leader replaced it",
			link.ErrMalformed, logs[len(logs)-1].Index, last, h.lastTerm)
	}
	return nil
}

// decodeBatch decodes the next stored batch into the first of logs, and returns how many entries it
// covers. It verifies the checksum, because the batch is about to be written to another disk.
func decodeBatch(d *wire.Decoder, logs []hraft.Log, req *appendHeader) int {
	l := &logs[0]
	h, err := batch.ParseHeader(d.B)
	if err != nil {
		d.Fail(err)
		return 0
	}
	b := batch.Batch(d.Take(uint64(h.Length)))
	if d.Err != nil {
		return 0
	}
	if !b.CheckCRC() {
		d.Fail(fmt.Errorf("%w: entry %d: checksum does not match", link.ErrMalformed, l.Index))
		return 0
	}
	if h.Kind == batch.KindGap {
		return decodeGap(d, logs, b, &h)
	}
	l.Term = uint64(h.Epoch)
	if h.Kind == batch.KindData {
		l.Type, l.Data, l.Extensions = hraft.LogCommand, b, stamped
		if req.reserve {
			l.Extensions = reserved
		}
		return 1
	}
	l.Type, l.Data, l.Extensions = unwrapInternal(b)
	return 1
}

// decodeGap decodes a gap into one entry for each index that it covers. The last one has the batch.
func decodeGap(d *wire.Decoder, logs []hraft.Log, b batch.Batch, h *batch.Header) int {
	n := int(h.Entries())
	if n > len(logs) {
		d.Fail(fmt.Errorf("%w: a gap covers %d entries from entry %d on, but the request has only %d more",
			link.ErrMalformed, n, logs[0].Index, len(logs)))
		return 0
	}
	for i := range logs[:n] {
		logs[i] = gapEntry(logs[i].Index, uint64(h.Epoch))
	}
	logs[n-1].Data = b
	return n
}

func rpcHeader(n NodeID) hraft.RPCHeader {
	s := []byte(n.server())
	return hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax, ID: s, Addr: s}
}

const appendResponseLen = 8 + 8 + 1 + 1

// appendResponse is the answer to an append, a heartbeat or a snapshot.
type appendResponse hraft.AppendEntriesResponse

// Fields implements wire.Message.
func (r *appendResponse) Fields(f *wire.Fields) {
	termField(f, &r.Term)
	wire.Fixed64(f, &r.LastLog)
	f.Bool(&r.Success)
	f.Bool(&r.NoRetryBackoff)
}

func encodeAppendResponse(b []byte, resp *hraft.AppendEntriesResponse) []byte {
	return wire.Append(slices.Grow(b, appendResponseLen), (*appendResponse)(resp))
}

// decodeAppendResponse is decodeBody without its allocations.
func decodeAppendResponse(from NodeID, body []byte) (hraft.AppendEntriesResponse, error) {
	d := wire.Decoder{B: body}
	resp := appendResponse{RPCHeader: rpcHeader(from)}
	resp.Fields(d.Fields())
	return hraft.AppendEntriesResponse(resp), frameErr(d.Err)
}

// beatResult is a follower's answer to a heartbeat.
type beatResult int

const (
	beatUnanswered beatResult = iota
	beatRefused               // the follower has a later term
	beatAccepted
	beatAcceptedByJoiner
	beatAcceptedNeedsAppend // see needsAppend
)

// needsAppend replaces LastLog in the answers to heartbeats, from when a replica opens until it
// acknowledges an append.
const needsAppend = math.MaxUint64

// nextBeatResult takes the answer to the next heartbeat of a frame from d. Of its appendResponse it
// skips the term, whose check would cost a look at the clock for each heartbeat.
func nextBeatResult(d *wire.Decoder) beatResult {
	if known := d.U8() != 0; !known {
		return beatUnanswered
	}
	switch resp := d.Take(appendResponseLen); {
	case resp == nil:
		return beatUnanswered
	case resp[8+8] == 0:
		return beatRefused
	case resp[8+8+1] != 0:
		return beatAcceptedByJoiner
	case binary.BigEndian.Uint64(resp[8:]) == needsAppend:
		return beatAcceptedNeedsAppend
	}
	return beatAccepted
}

// vote is the request of RequestVote, and of TimeoutNow, which uses only the group. The answers have
// the same form: term is the voter's, and transfer tells whether the vote is granted.
type vote struct {
	group     GroupID
	term      uint64
	lastIndex uint64
	lastTerm  uint64
	transfer  bool
}

// Fields implements wire.Message.
func (v *vote) Fields(f *wire.Fields) {
	groupFields(f, &v.group)
	termField(f, &v.term)
	wire.Fixed64(f, &v.lastIndex)
	wire.Fixed64(f, &v.lastTerm)
	f.Bool(&v.transfer)
}

// snapshotRequest asks a follower to install a snapshot.
type snapshotRequest struct {
	group    GroupID
	install  hraft.InstallSnapshotRequest
	snapshot []byte
}

// Fields implements wire.Message.
func (r *snapshotRequest) Fields(f *wire.Fields) {
	groupFields(f, &r.group)
	wire.Byte(f, &r.install.SnapshotVersion)
	termField(f, &r.install.Term)
	wire.Fixed64(f, &r.install.LastLogIndex)
	termField(f, &r.install.LastLogTerm)
	wire.Fixed64(f, &r.install.ConfigurationIndex)
	bytesField(f, &r.install.Configuration)
	f.Rest(&r.snapshot)
}
