package partition

import (
	"cmp"

	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/schedule"
)

// ledgers count the memory of all partitions of a node.
type ledgers struct{ ids, producers, indexes, workerErrors *bounds.Ledger }

func newLedgers(g *bounds.Guard) ledgers {
	return ledgers{
		ids: g.Ledger(bounds.DeduplicationIDs), producers: g.Ledger(bounds.ProducerIDs),
		indexes: g.Ledger(bounds.Indexes), workerErrors: g.Ledger(bounds.WorkerErrors),
	}
}

// accounts are a partition's part of the ledgers. They belong to the user of its topic.
type accounts struct {
	guard       *bounds.Guard
	ids         *bounds.Account        // the deduplication ids of a leader
	producers   *bounds.Account        // the producers that a replica knows; exact after each sweep
	makeRoom    func(user string) bool // for producers
	retrySweeps int64                  // see Manager.retrySweeps
}

func (m *Manager) openAccounts(topic string) accounts {
	a := accounts{
		guard: m.Bounds, ids: m.ledgers.ids.Open(""), producers: m.ledgers.producers.Open(""),
		makeRoom: m.makeRoom, retrySweeps: m.retrySweeps(),
	}
	a.followACLs(topic)
	return a
}

// followACLs gives the accounts to the present user of the topic.
func (a accounts) followACLs(topic string) {
	user := a.guard.UserOf(bounds.Topic, topic)
	a.ids.Assign(cmp.Or(user, bounds.Queue(topic)))
	a.producers.Assign(user)
}

// countProducers brings the account of the producers up to date. A closed partition has none.
func (p *Partition) countProducers() {
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	n := p.machine.producers.counted(p.accounts.retrySweeps)
	if p.life.Err() != nil {
		n = 0
	}
	p.accounts.producers.Set(int64(n))
}

// admitProducer refuses a client's producer that the partition does not know, if the node remembers
// too many and can forget none. The caller holds no lock.
func (p *Partition) admitProducer(id int64, opts produceOptions) error {
	if id < 0 || opts.fromBroker || schedule.IsProducer(id) { // none, or the broker's own
		return nil
	}
	p.machine.mu.Lock()
	known := p.machine.producers.producers[id] != nil || len(p.machine.inFlight[id]) > 0
	p.machine.mu.Unlock()
	if known {
		return nil
	}
	account := p.accounts.producers
	for !account.TryAdd(1) { // other producers may take the room first
		if !p.accounts.makeRoom(account.User()) {
			return account.Take(1)
		}
	}
	return nil
}
