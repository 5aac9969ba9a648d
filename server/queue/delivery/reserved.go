package delivery

import "maps"

// While one consumer has a group to itself (GroupConfig.Reserved), the other fetches are shut out. They
// wait apart, so that they take no wake-up from that consumer.

func (w *waitingFetches) addShutOut(group string, f *WaitingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shutOut == nil {
		w.shutOut = map[*WaitingFetch]string{}
	}
	w.shutOut[f] = group
	w.shutOutCount.Store(int32(len(w.shutOut)))
}

// WakeUnreserved wakes the fetches that were shut out of a group whose reservation has ended.
func (e *Engine) WakeUnreserved() {
	w := &e.waiting
	if w.shutOutCount.Load() == 0 {
		return
	}
	w.mu.Lock()
	fetches := maps.Clone(w.shutOut)
	w.mu.Unlock()
	for f, group := range fetches {
		if !e.GroupConfig(group).Reserved {
			f.wake()
		}
	}
}
