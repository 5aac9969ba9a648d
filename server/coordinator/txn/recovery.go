package txn

// ForgetOvertaken deletes the transactional ids whose producers have a later epoch in some partition. That
// can be so after a recovery from a lost majority. The partition would refuse all epochs up to its own, so
// the id needs a new producer id. It does not wait for the writes: call it until it returns true.
func (l *Leader) ForgetOvertaken(epochs map[int64]int16) (done bool) {
	done = true
	for id, t := range sorted(l.state.transactions) {
		if epoch, known := epochs[t.ProducerID]; !known || epoch <= t.Epoch {
			continue
		}
		if done = false; !l.busy(id) && !t.Status.prepared() { // a decided transaction ends first
			l.deleteID(id)
		}
	}
	return done
}
