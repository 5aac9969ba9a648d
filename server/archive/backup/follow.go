package backup

import (
	"maps"
	"slices"
	"time"

	"balsa/server/partition/replica"
)

// A chain rests while its backup is whole and its group does not change. It then takes no part in
// rounds, and its proof stays valid. It wakes when its group changes, when its snapshot is due, or
// after a loss.

// follow returns the chains that take part in a round. Their groups are led by this node, or were
// since the last round. They are cut at the planned time.
func (w *Writer) follow() []*chain {
	w.takeLarge()
	if upTo := w.suspectUpTo.Load(); upTo != w.suspected {
		w.suspected = upTo
		w.wakeAll()
	}
	led, others := w.watch.Take()
	for _, id := range others {
		if c := w.chains[id]; c != nil {
			w.wake(c)
		}
	}
	for _, l := range led {
		w.lead(l)
	}
	chains := slices.Collect(maps.Values(w.awake))
	for _, c := range chains {
		l, leads := w.Led.One(c.ID)
		c.givenUp = !leads || l.Epoch != c.Epoch
		c.cut = c.Group.Cut()
		c.check()
	}
	return chains
}

// lead wakes the chain of a group that this node leads. It begins one in a new epoch.
func (w *Writer) lead(l replica.Leader) {
	c := w.chains[l.ID]
	if c == nil || c.Epoch != l.Epoch {
		if c != nil {
			w.drop(c)
		}
		c = newChain(l, w.Archive)
		c.wakeUp.Fire = func(time.Time) { w.wake(c) }
		w.chains[l.ID], w.last, w.unsure = c, max(w.last, c.mark.Time), w.unsure || c.hadEarlierLeader()
	}
	w.wake(c)
}

func (w *Writer) wake(c *chain) {
	w.wakeUps.Cancel(&c.wakeUp)
	w.awake[c.ID], c.quiet = c, 0
}

func (w *Writer) wakeAll() {
	for _, c := range w.chains {
		w.wake(c)
	}
}

// drop forgets a chain.
func (w *Writer) drop(c *chain) {
	w.wakeUps.Cancel(&c.wakeUp)
	delete(w.chains, c.ID)
	delete(w.awake, c.ID)
	if w.proof.stale = true; !c.current || w.Journal.latest().TopicByID(c.ID.Topic) != nil {
		w.listedAll = 0
	}
}

// quietRounds is the number of rounds without a change after which a chain may rest. The cut of the
// first may be earlier than the change that woke the chain.
const quietRounds = 2

// mayRest lets a chain rest if nothing is left to do. The round has not moved its mark.
func (w *Writer) mayRest(c *chain) {
	c.quiet++
	maxAge := w.Retention().snapshotAge().Milliseconds()
	if c.quiet < quietRounds || !c.current || c.behind || c.copying || !c.vouched || c.provenSince == 0 ||
		c.isMarkDue(c.mark) || c.needsSnapshot(w.last, maxAge, w.suspected) {
		return
	}
	delete(w.awake, c.ID)
	// It wakes two rounds early, because the snapshots of a round are taken before it.
	w.wakeUps.Schedule(&c.wakeUp, time.UnixMilli(c.mark.SnapshotTime+maxAge).Add(-2*Period))
	group, next := c.Group, c.last()+1
	c.Bell.Once(keeper{}, func() { group.KeepFrom(next, keepEntries) })
}

// keeper is the caller of a Bell that keeps the next entries of a resting chain for the next round.
type keeper struct{}
