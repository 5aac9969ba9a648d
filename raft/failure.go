package raft

import "balsa/raft/internal/link"

// appendFailed handles a failed append or fsync. If the log has failed for good, the replica must
// neither vote nor lead, so it is taken out of service. After other errors, such as a full disk, it
// goes on.
func (g *Group) appendFailed(err error) {
	if g.plog.Failed() == nil {
		g.appendRefused()
		g.logger.Error("appending to the log failed; nothing was written", "err", err)
		return
	}
	g.takeOut(err)
}

// appendRefused notes that a leader's disk refused an append. The library gives up the leadership
// then, so another voter is asked to take over. This happens once per refusalRest: if all disks are
// full, no replica is asked twice.
func (g *Group) appendRefused() {
	if !g.leads() {
		return
	}
	again := g.disk.refusedWithin(refusalRest)
	g.disk.refused.set()
	if !again && g.leadsOthers() {
		g.host.running.Go(g.callSuccessor)
	}
}

// callSuccessor asks an up-to-date voter to start an election at once, because this replica has
// just lost its leadership to its disk. Without it the others would wait for a heartbeat timeout.
func (g *Group) callSuccessor() {
	for _, n := range g.Voters() {
		if n == g.host.node || !g.host.Accepts(n) || !g.CaughtUp(n) {
			continue
		}
		if _, err := g.trans.elect(n, link.FrameTimeoutNow, vote{}); err == nil {
			return
		}
	}
}

// takeOut stops a replica that must not go on, for example because its log has failed for good. The
// caller of Open then finds the reason in TakenOut. It may close the log, and open the log and the
// group again.
func (g *Group) takeOut(err error) {
	g.outOnce.Do(func() {
		g.outReason = err
		led, alone := g.leadsOthers(), g.Votes() && len(g.Voters()) == 1
		g.disk.refused.set() // it must not lead again while it stops
		g.logger.Error("replica is out of service until its log can be opened anew", "err", err)
		g.host.running.Go(func() {
			// Entries that were appended before the fsync failed can no longer be committed. This
			// append fails, so a leader steps down, which ends the proposals in flight.
			g.raft.Barrier(0)
			if led {
				g.callSuccessor()
			}
			if err := g.Close(); err != nil {
				g.logger.Error("could not stop the replica", "err", err)
			}
			if !alone {
				g.noteLostFiles()
			}
			g.host.events.tell(leadershipNews{group: g, stopped: true})
		})
	})
}

// memberChangeLost takes out a leader that could not store a change of members. The library uses
// the new members all the same, and would base the next change on them. Majorities before and after
// two changes need not overlap, so there could be two leaders.
func (g *Group) memberChangeLost(err error) {
	if g.leads() {
		g.state.store.stopped.Store(true) // a sole voter may lead again before it has stopped
		g.takeOut(err)
	}
}

// TakenOut returns the reason if the replica has stopped by itself, and nil otherwise. The state
// machine has been told by then that there is no leader.
func (g *Group) TakenOut() error {
	if !g.out.Load() {
		return nil
	}
	return g.outReason
}
