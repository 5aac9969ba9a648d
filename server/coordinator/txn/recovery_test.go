package txn

import "testing"

func TestOvertakenProducerGetsANewID(t *testing.T) {
	h, p := begun(t)
	if !h.leader.ForgetOvertaken(map[int64]int16{p.id: p.epoch}) {
		t.Fatal("the coordinator forgets a producer whose epoch it knows")
	}
	later := map[int64]int16{p.id: p.epoch + 7}
	if h.leader.ForgetOvertaken(later) {
		t.Fatal("done before the write")
	}
	if h.collect(); !h.leader.ForgetOvertaken(later) {
		t.Fatal("not done after the write")
	}
	next, err := h.initProducer("tx", noProducer)
	want(t, "init", err, nil)
	wantProducer(t, "the next producer", next, producer{p.id + 1, 0})
}
