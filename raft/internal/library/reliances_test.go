package library

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Each test shows a behaviour that hashicorp/raft does not promise, and on which package raft relies. The
// comment names the code that relies on it. ADR 2 says what would go wrong.

// chunk.report
func TestProgressIsReadFromTheRequestAfterTheCall(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		noop := b.lead()
		b.propose("3", "4", "5")
		noop.acknowledge()
		for _, c := range []struct{ prev, chosen, sent uint64 }{{2, 3, 3}, {3, 2, 6}} { // fewer, then more
			a := b.nextAppend()
			if a.PrevLogEntry != c.prev || uint64(len(a.Entries)) != c.chosen {
				t.Fatalf("it sends %d entries after %d, want %+v", len(a.Entries), a.PrevLogEntry, c)
			}
			if c.sent == 6 {
				b.propose("6")
			}
			a.Entries = append(a.Entries[:0], &hraft.Log{Index: c.sent, Term: a.Term})
			if a.acknowledge(); b.CommitIndex() != c.sent {
				t.Fatalf("the follower has entry %d, and %d is committed", c.sent, b.CommitIndex())
			}
		}
	})
}

// blankStale
func TestEntryThatStoreLogsChangesIsAppliedAsChanged(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.lead().acknowledge()
		b.store.with(func() {
			b.store.stored = func(logs []*hraft.Log) error {
				l := logs[0]
				l.Extensions[0] = byte(l.Term)
				l.Type, l.Data, l.Extensions = hraft.LogNoop, nil, nil
				return nil
			}
		})
		extensions := []byte{0}
		f := b.ApplyLog(hraft.Log{Data: []byte("stale"), Extensions: extensions}, 0)
		b.nextEntries().acknowledge()
		if err := f.Error(); err != nil || len(b.machine.Logs()) > 0 || extensions[0] != 1 {
			t.Errorf("applied %q; the proposer sees %v and %v", b.machine.Logs(), extensions, err)
		}
	})
}

// blankStale, parallelSync
func TestNothingIsSentBeforeStoreLogsReturns(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.lead().acknowledge()
		b.holdStoreLogs()
		b.propose("3")
		if a := b.nextAppend(); len(a.Entries) > 0 {
			t.Errorf("entry %d is sent while it is being stored", a.Entries[0].Index)
		}
	})
}

// holdStoreLogs blocks the library's main goroutine at its next append, until the test ends.
func (b *bare) holdStoreLogs() {
	b.store.with(func() { b.store.stored = func([]*hraft.Log) error { <-b.t.Context().Done(); return nil } })
}

// quiescence, pipeline, groupTransport.awaitDurable
func TestAppendMayBlockAndIsTheOnlyOne(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		noop := b.lead()
		b.propose("3")
		if time.Sleep(time.Hour); len(b.appends) > 0 || b.State() != hraft.Leader {
			t.Fatalf("it is %v, and has sent %d more appends", b.State(), len(b.appends))
		}
		if noop.acknowledge(); b.CommitIndex() != 2 {
			t.Errorf("after the late answer, %d is committed", b.CommitIndex())
		}
	})
}

// asJoiner
func TestAcknowledgementHasNoRetryFlag(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		for _, entries := range [][]*hraft.Log{nil, {{Index: 2, Term: 1}}} {
			if a := b.askAppend(appendAfter(1, entries...)); !a.Success || a.NoRetryBackoff {
				t.Errorf("%d entries: %+v", len(entries), a)
			}
		}
	})
}

// asJoiner, for a learner
func TestAcknowledgementWithRetryFlagCounts(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		noop := b.lead()
		noop.response.NoRetryBackoff = true
		if noop.acknowledge(); b.CommitIndex() != 2 {
			t.Errorf("%d is committed", b.CommitIndex())
		}
	})
}

// groupTransport.beginHeartbeats
func TestNewMemberGetsAnAppendAtOnce(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.lead().acknowledge()
		b.AddNonvoter("3", "3", 0, 0)
		if synctest.Wait(); len(b.appends) != 2 {
			t.Errorf("two followers have got %d appends", len(b.appends))
		}
	})
}

// replicaState.skipUnapplied
func TestEntryIsReadBeforeItCountsAsApplied(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		b.askAppend(appendAfter(1, &hraft.Log{Index: 2, Term: 1, Type: hraft.LogNoop}))
		applied := make(chan uint64, 10)
		b.store.with(func() { b.store.called = func(string, uint64) { applied <- b.AppliedIndex() } })
		commit := appendAfter(2)
		commit.LeaderCommitIndex = 2
		if b.askAppend(commit); b.AppliedIndex() != 2 || len(applied) == 0 {
			t.Fatalf("%d is applied, after %d reads", b.AppliedIndex(), len(applied))
		}
		for len(applied) > 0 {
			if <-applied == 2 {
				t.Error("an entry is read while it counts as applied")
			}
		}
	})
}

// Group.correctLastEntry
func TestNoRequestIsTakenWhileEntriesAreRemoved(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		b.askAppend(appendAfter(1, &hraft.Log{Index: 2, Term: 1}))
		b.store.with(func() {
			b.store.called = func(method string, _ uint64) {
				if method == "DeleteRange" {
					<-t.Context().Done()
				}
			}
		})
		conflict := appendAfter(1, &hraft.Log{Index: 2, Term: 2})
		conflict.Term = 2
		b.wantBlockedBy(hraft.RPC{Command: conflict})
	})
}

// Group.correctLastEntry
func TestNoRequestIsTakenWhileASnapshotIsStored(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.snapshots = heldSnapshots{b.snapshots, t.Context().Done()}
		b.start()
		b.wantBlockedBy(hraft.RPC{Reader: strings.NewReader(""), Command: &hraft.InstallSnapshotRequest{
			RPCHeader: from("2"), SnapshotVersion: 1, Term: 1, LastLogIndex: 9, LastLogTerm: 1,
			Configuration: hraft.EncodeConfiguration(members("1", "2")), ConfigurationIndex: 1,
		}})
	})
}

// wantBlockedBy passes a request to the library, which must then take no other.
func (b *bare) wantBlockedBy(request hraft.RPC) {
	b.t.Helper()
	answers := make(chan hraft.RPCResponse, 2)
	request.RespChan = answers
	b.requests <- request
	synctest.Wait()
	select {
	case b.requests <- hraft.RPC{Command: appendAfter(1), RespChan: answers}:
		b.t.Error("the library takes the next request")
	default:
	}
}

// heldSnapshots has sinks whose Close fails when release is closed.
type heldSnapshots struct {
	hraft.SnapshotStore
	release <-chan struct{}
}

type heldSink struct {
	hraft.SnapshotSink
	release <-chan struct{}
}

func (s heldSnapshots) Create(
	version hraft.SnapshotVersion, index, term uint64, c hraft.Configuration, cIndex uint64, via hraft.Transport,
) (hraft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, c, cIndex, via)
	return heldSink{sink, s.release}, err
}

func (s heldSink) Close() error {
	<-s.release
	return errors.New("the test is over")
}

// appendAfter returns a request of server 2 as the leader of term 1.
func appendAfter(index uint64, entries ...*hraft.Log) *hraft.AppendEntriesRequest {
	return &hraft.AppendEntriesRequest{
		RPCHeader: from("2"), Term: 1, PrevLogEntry: index, PrevLogTerm: 1, Entries: entries,
	}
}

// groupTransport.correctAnswer
func TestRetryFlagTellsAMismatchFromAFailedStore(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.store.stored = func([]*hraft.Log) error { return errors.New("the disk is full") }
		b.start()
		otherTerm := appendAfter(1)
		otherTerm.PrevLogTerm = 0
		for _, mismatch := range []*hraft.AppendEntriesRequest{appendAfter(5), otherTerm} {
			if a := b.askAppend(mismatch); a.Success || !a.NoRetryBackoff {
				t.Errorf("the logs differ: %+v", a)
			}
		}
		if a := b.askAppend(appendAfter(1, &hraft.Log{Index: 2, Term: 1})); a.Success || a.NoRetryBackoff {
			t.Errorf("the entry was not stored: %+v", a)
		}
	})
}

// Group.deliver
func TestRequestIsAnsweredOnce(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		for _, request := range []any{
			appendAfter(1), appendAfter(5), &hraft.RequestVoteRequest{RPCHeader: from("2"), Term: 2},
			&hraft.TimeoutNowRequest{RPCHeader: from("2")},
		} {
			answers := make(chan hraft.RPCResponse, 2)
			b.requests <- hraft.RPC{Command: request, RespChan: answers}
			if synctest.Wait(); len(answers) != 1 {
				t.Errorf("%T has %d answers", request, len(answers))
			}
		}
	})
}

// groupTransport.campaign
func TestTimeoutNowFromNobodyStartsAnElection(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		b.ask(&hraft.TimeoutNowRequest{RPCHeader: from("")})
		if len(b.votes) != 1 || !(<-b.votes).LeadershipTransfer || b.State() != hraft.Leader {
			t.Errorf("it is %v, or has not asked for a vote as in a transfer", b.State())
		}
	})
}

// groupTransport.followNobodyIn
func TestAppendFromNobodyEndsALeadership(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.lead().acknowledge()
		b.ask(&hraft.AppendEntriesRequest{RPCHeader: from(""), Term: 1})
		if leader, _ := b.LeaderWithID(); b.State() != hraft.Follower || leader != "" || b.CurrentTerm() != 1 {
			t.Errorf("it is %v in term %d, and its leader is %q", b.State(), b.CurrentTerm(), leader)
		}
	})
}

// Group.forcedAppend
func TestMembersFromNobodyCountBeforeTheirCommit(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		forced := appendAfter(1, membersEntry(2, 9, "1"))
		forced.RPCHeader, forced.Term = from(""), 9
		b.ask(forced)
		b.ask(&hraft.TimeoutNowRequest{RPCHeader: from("")})
		if b.State() != hraft.Leader || len(b.votes) > 0 || b.CommitIndex() != 3 {
			t.Errorf("it is %v, has asked for %d votes, and %d is committed", b.State(), len(b.votes), b.CommitIndex())
		}
	})
}

// Group.vouchFor
func TestVoteChecksTheIDAndRecordsTheAddress(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.start()
		vouched := from("3")
		vouched.ID = []byte("2")
		if b.grants(from("3"), 2) || !b.grants(vouched, 2) || b.grants(from("2"), 2) {
			t.Error("want a vote for server 3 only with the id of server 2, and then none for server 2")
		}
	})
}

// termKeeper, storeVote, termstore.Group.Set
func TestTermAndVoteHaveTheirKeysAndOrder(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.must(errors.Join(b.store.SetUint64([]byte(CurrentTermKey), 5), b.store.SetUint64([]byte(LastVoteTermKey), 5),
			b.store.Set([]byte(LastVoteCandidateKey), []byte("-1"))))
		if b.start(); b.CurrentTerm() != 5 || b.grants(from("2"), 5) {
			t.Errorf("it has term %d, or ignores the stored vote", b.CurrentTerm())
		}
		b.store.with(func() { b.store.keys = nil })
		b.grants(from("2"), 6)
		if want := []string{CurrentTermKey, LastVoteTermKey, LastVoteCandidateKey}; !slices.Equal(b.store.keys, want) {
			t.Errorf("a vote writes %q, want %q", b.store.keys, want)
		}
	})
}

// termstore.Group.Get
func TestMissingKeyIsKnownByItsText(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		if b.start(); !b.grants(from("2"), 2) {
			t.Error("a server that has never voted grants no vote")
		}
	})
}

// votingGuard
func TestVoteThatIsNotStoredIsNotGranted(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.store.setErr = errors.New("the replica joins")
		if b.start(); b.grants(from("2"), 2) {
			t.Error("the vote is granted")
		}
	})
}

// snapshot adds a snapshot of servers 1 to 3.
func (b *bare) snapshot(index, term uint64) {
	sink, err := b.snapshots.Create(hraft.SnapshotVersionMax, index, term, members("1", "2", "3"), 0, b)
	b.must(err)
	b.must(sink.Close())
}

// snapshotStore.List
func TestStartTakesTheSnapshotAndReadsOnlyLaterEntries(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.must(b.store.StoreLogs([]*hraft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 1}, {Index: 4, Term: 1}}))
		b.snapshot(3, 1)
		b.start()
		servers := b.GetConfiguration().Configuration().Servers
		if len(servers) != 3 || b.AppliedIndex() != 3 || slices.Min(b.store.reads) != 4 {
			t.Errorf("members %v, applied %d, entries read: %v", servers, b.AppliedIndex(), b.store.reads)
		}
	})
}

// LastEntry
func TestStatsHaveTheLastEntry(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.snapshot(7, 3)
		b.start()
		if index, term := LastEntry(b.Raft); index != 7 || term != 3 {
			t.Errorf("the snapshot ends at %d of term %d", index, term)
		}
		next := appendAfter(7, &hraft.Log{Index: 8, Term: 4})
		next.Term, next.PrevLogTerm = 4, 3
		b.ask(next)
		if index, term := LastEntry(b.Raft); index != 8 || term != 4 {
			t.Errorf("the log ends at %d of term %d", index, term)
		}
	})
}

// SetLastEntry
func TestLastEntryIsCachedInTwoFields(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.must(b.store.StoreLog(&hraft.Log{Index: 2, Term: 2}))
		b.start()
		b.must(b.store.DeleteRange(2, 2))
		SetLastEntry(b.Raft, 1, 1)
		b.ask(&hraft.TimeoutNowRequest{RPCHeader: from("")})
		if v := <-b.votes; v.LastLogIndex != 1 || v.LastLogTerm != 1 || b.LastIndex() != 2 {
			t.Errorf("it stood with entry %d of term %d, and its no-op is %d",
				v.LastLogIndex, v.LastLogTerm, b.LastIndex())
		}
	})
}

// EndWith
func TestFutureEndsWithItsShutdownChannel(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		b.lead().acknowledge()
		b.holdStoreLogs()
		b.propose("3")
		f, stopped, ended := b.Apply(nil, 0), make(chan struct{}), make(chan error, 1)
		EndWith(f, stopped)
		go func() { ended <- f.Error() }()
		close(stopped)
		if synctest.Wait(); len(ended) == 0 || !errors.Is(<-ended, hraft.ErrRaftShutdown) {
			t.Error("the future has not ended with ErrRaftShutdown")
		}
	})
}

// EndGauge
func TestGaugeCanBeEndedWithoutHarm(t *testing.T) {
	withBare(t, func(t *testing.T, b *bare) {
		noop := b.lead()
		time.Sleep(time.Minute)
		b.store.with(func() {
			if b.store.firsts != 1 || b.store.endured != 0 {
				t.Errorf("%d calls of FirstIndex, of which %d have returned", b.store.firsts, b.store.endured)
			}
		})
		if noop.acknowledge(); b.CommitIndex() != 2 {
			t.Error("the leader commits nothing any more")
		}
	})
}
