package library

import (
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"
)

// bare is server 1 of the library, with stores in memory. The test plays server 2, the only other voter.
// The log begins with the members, at index 1 of term 1.
type bare struct {
	*hraft.Raft
	hraft.Transport // only the methods below are called
	t               *testing.T
	store           *store
	snapshots       hraft.SnapshotStore
	machine         hraft.MockFSM
	requests        chan hraft.RPC
	appends         chan sentAppend
	votes           chan *hraft.RequestVoteRequest
}

// sentAppend is a call of AppendEntries. It returns when answer is closed.
type sentAppend struct {
	*hraft.AppendEntriesRequest
	response *hraft.AppendEntriesResponse
	answer   chan struct{}
}

// withBare runs a test in a bubble. The library has not started yet.
func withBare(t *testing.T, test func(t *testing.T, b *bare)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bare{
			t: t, store: &store{InmemStore: hraft.NewInmemStore()}, snapshots: hraft.NewInmemSnapshotStore(),
			requests: make(chan hraft.RPC), appends: make(chan sentAppend, 100),
			votes: make(chan *hraft.RequestVoteRequest, 100),
		}
		b.must(b.store.StoreLog(membersEntry(1, 1, "1", "2")))
		test(t, b)
	})
}

func (b *bare) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func members(ids ...string) (c hraft.Configuration) {
	for _, id := range ids {
		c.Servers = append(c.Servers, hraft.Server{ID: hraft.ServerID(id), Address: hraft.ServerAddress(id)})
	}
	return c
}

func membersEntry(index, term uint64, ids ...string) *hraft.Log {
	data := hraft.EncodeConfiguration(members(ids...))
	return &hraft.Log{Index: index, Term: term, Type: hraft.LogConfiguration, Data: data}
}

// start starts the library with the settings of package raft: it never acts on a timeout.
func (b *bare) start() {
	const never = 100_000 * time.Hour
	c := hraft.DefaultConfig()
	c.LocalID, c.LogOutput, c.CommitTimeout, c.SnapshotInterval = "1", io.Discard, time.Second, never
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = never, never, never
	c.PreVoteDisabled, c.BatchApplyCh, c.NoSnapshotRestoreOnStart = true, true, true
	var err error
	b.Raft, err = hraft.NewRaft(c, &b.machine, b.store, b.store, b.snapshots, b)
	b.must(err)
	b.t.Cleanup(func() { _ = b.Shutdown().Error() })
}

// lead makes server 1 the leader of term 1. It returns the append of its no-op, which has index 2.
func (b *bare) lead() sentAppend {
	b.t.Helper()
	b.start()
	b.ask(&hraft.TimeoutNowRequest{RPCHeader: from("2")})
	return b.nextEntries()
}

// nextEntries returns the next append that has entries. A replicator may run before they are stored, so
// it acknowledges empty ones.
func (b *bare) nextEntries() sentAppend {
	b.t.Helper()
	for range 10 {
		a := b.nextAppend()
		if len(a.Entries) > 0 {
			return a
		}
		a.acknowledge()
	}
	b.t.Fatal("the library sends no entries")
	return sentAppend{}
}

// propose appends commands, and waits until they are stored.
func (b *bare) propose(commands ...string) {
	for _, c := range commands {
		b.Apply([]byte(c), 0)
	}
	synctest.Wait()
}

// from returns the header of a request from a server. With "" it names none.
func from(id string) hraft.RPCHeader {
	return hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

// ask passes a request to the library, and returns its answer when the library has come to rest.
func (b *bare) ask(request any) any {
	answers := make(chan hraft.RPCResponse, 2)
	b.requests <- hraft.RPC{Command: request, RespChan: answers}
	synctest.Wait()
	return (<-answers).Response
}

func (b *bare) askAppend(request *hraft.AppendEntriesRequest) *hraft.AppendEntriesResponse {
	return b.ask(request).(*hraft.AppendEntriesResponse)
}

// grants asks for a vote for a candidate with a long log.
func (b *bare) grants(candidate hraft.RPCHeader, term uint64) bool {
	request := &hraft.RequestVoteRequest{RPCHeader: candidate, Term: term, LastLogIndex: 99, LastLogTerm: term}
	return b.ask(request).(*hraft.RequestVoteResponse).Granted
}

func (b *bare) nextAppend() sentAppend {
	b.t.Helper()
	select {
	case a := <-b.appends:
		return a
	case <-time.After(time.Minute):
		b.t.Fatal("the library sends no append")
		return sentAppend{}
	}
}

// acknowledge answers an append, and waits for the effects.
func (a sentAppend) acknowledge() {
	a.response.Term, a.response.Success = a.Term, true
	close(a.answer)
	synctest.Wait()
}

func (b *bare) Consumer() <-chan hraft.RPC                              { return b.requests }
func (*bare) LocalAddr() hraft.ServerAddress                            { return "1" }
func (*bare) SetHeartbeatHandler(func(hraft.RPC))                       {}
func (*bare) DecodePeer(address []byte) hraft.ServerAddress             { return hraft.ServerAddress(address) }
func (*bare) EncodePeer(_ hraft.ServerID, a hraft.ServerAddress) []byte { return []byte(a) }

func (*bare) AppendEntriesPipeline(hraft.ServerID, hraft.ServerAddress) (hraft.AppendPipeline, error) {
	return nil, hraft.ErrPipelineReplicationNotSupported
}

func (b *bare) AppendEntries(_ hraft.ServerID, _ hraft.ServerAddress, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse,
) error {
	a := sentAppend{req, resp, make(chan struct{})}
	select {
	case b.appends <- a:
	default:
	}
	select {
	case <-a.answer:
		return nil
	case <-b.t.Context().Done():
		return errors.New("the test is over")
	}
}

// RequestVote grants each vote.
func (b *bare) RequestVote(_ hraft.ServerID, _ hraft.ServerAddress, req *hraft.RequestVoteRequest,
	resp *hraft.RequestVoteResponse,
) error {
	b.votes <- req
	resp.Term, resp.Granted = req.Term, true
	return nil
}

// store has the log and the terms. It records their use.
type store struct {
	*hraft.InmemStore

	mu      sync.Mutex                        // guards the fields below
	stored  func([]*hraft.Log) error          // is called at the end of StoreLogs; may be nil
	called  func(method string, index uint64) // is called first by GetLog and DeleteRange; may be nil
	setErr  error                             // of Set
	keys    []string                          // that were written, in order
	reads   []uint64                          // the indexes of GetLog
	firsts  int                               // the calls of FirstIndex
	endured int                               // those of them that EndGauge has let return
}

// with calls f with the lock.
func (s *store) with(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *store) StoreLogs(logs []*hraft.Log) error {
	var stored func([]*hraft.Log) error
	s.with(func() { stored = s.stored })
	if err := s.InmemStore.StoreLogs(logs); err != nil || stored == nil {
		return err
	}
	return stored(logs)
}

func (s *store) GetLog(index uint64, l *hraft.Log) error {
	s.with(func() { s.reads = append(s.reads, index) })
	s.call("GetLog", index)
	return s.InmemStore.GetLog(index, l)
}

func (s *store) DeleteRange(first, last uint64) error {
	s.call("DeleteRange", first)
	return s.InmemStore.DeleteRange(first, last)
}

func (s *store) call(method string, index uint64) {
	var called func(string, uint64)
	if s.with(func() { called = s.called }); called != nil {
		called(method, index)
	}
}

func (s *store) FirstIndex() (uint64, error) {
	s.with(func() { s.firsts++ })
	EndGauge()
	s.with(func() { s.endured++ })
	return s.InmemStore.FirstIndex()
}

func (s *store) Get(key []byte) ([]byte, error) {
	value, err := s.InmemStore.Get(key)
	if err != nil {
		return nil, ErrNotFound
	}
	return value, nil
}

func (s *store) Set(key, value []byte) (err error) {
	if s.with(func() { s.keys, err = append(s.keys, string(key)), s.setErr }); err != nil {
		return err
	}
	return s.InmemStore.Set(key, value)
}

func (s *store) SetUint64(key []byte, value uint64) error {
	s.with(func() { s.keys = append(s.keys, string(key)) })
	return s.InmemStore.SetUint64(key, value)
}
