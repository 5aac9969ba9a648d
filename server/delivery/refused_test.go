package delivery

import (
	"testing"
	"time"

	"balsa/log"
)

// refusingLog refuses its first proposals at once, as a leader does during a transfer.
type refusingLog struct {
	*fakeLog
	refused int
}

func (l *refusingLog) Propose(epoch log.Epoch, payload []byte) Proposal {
	if l.refused < 100 {
		l.refused++
		epoch++
	}
	return l.fakeLog.Propose(epoch, payload)
}

// Records that enter the window without a delivery look like progress. If that decision fails, the
// fetch must not repeat it for as long as the leader refuses.
func TestFetchGivesUpWhileProposalsFail(t *testing.T) {
	f := newFixture(t)
	f.engine.Delay = func() time.Duration { return time.Hour }
	f.produce("a")
	l := &refusingLog{fakeLog: f.log}
	f.engine.Log = l
	if d, err := f.engine.Acquire(args("m", 9)); d != nil || err != nil || l.refused == 0 || l.refused > 2 {
		t.Errorf("%v, %v after %d proposals", d, err, l.refused)
	}
}

// A woken fetch would end the same lock again, and so wake itself.
func TestRefusedEndOfALockWakesNobody(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.want("first", f.acquire("m", 1), "0/1")
	w := f.wait("n")
	f.engine.Log = &refusingLog{fakeLog: f.log}
	f.advance(time.Hour)
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	if _, err := f.engine.update(group); err != nil || woken(w) != 0 {
		t.Errorf("the fetch is woken, or the error is %v", err)
	}
}
