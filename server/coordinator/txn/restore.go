package txn

import "balsa/server/coordinator/verdict"

// AbortOngoing aborts and fences each undecided transaction of a restored state. The backup may
// lack its last records, so its producer must not commit it. And until its timeout it would hold up
// read_committed consumers.
func (s *State) AbortOngoing() {
	for _, t := range s.transactions {
		if t.Status != Ongoing {
			continue
		}
		version := t.Version
		if t.exhausted() {
			version = 0 // the fence of KIP-890 would need a new producer id
		}
		if t.Transaction = t.fenced(version, noID, t.UpdateTime); len(t.partitions) == 0 {
			t.Transaction = t.completed(t.UpdateTime)
		}
	}
}

// Outcomes returns a function that gives a restore this shard's outcome for a transaction that is
// open in a partition. Unknown producers have verdict.Abort.
func (s *State) Outcomes() func(p Partition, producerID int64, epoch int16) verdict.Outcome {
	byProducer := make(map[int64]*stored, len(s.transactions))
	for _, t := range s.transactions {
		byProducer[t.ProducerID] = t
	}
	return func(p Partition, producerID int64, epoch int16) verdict.Outcome {
		t := byProducer[producerID]
		if t == nil {
			return verdict.Abort
		}
		bumped := t.Version >= versionEpochBump && t.Status.commits()
		_, added := t.partitions[p]
		switch {
		case bumped && epoch != t.Epoch-1, !bumped && epoch != t.Epoch:
			return verdict.Abort
		case t.Version >= versionEpochBump && t.Status == PrepareAbort:
			// The abort has raised the epoch. So this is the next transaction, which refuses that marker.
			return verdict.Abort
		case added && (t.Status == Ongoing || t.Status.prepared()):
			return verdict.Pending
		case bumped && t.Status == CompleteCommit: // without the bump it may be a later transaction
			return verdict.Commit
		}
		return verdict.Abort
	}
}
