package partition

import (
	"testing"

	"balsa/log/batch"
)

// sendInFlight writes as many batches of one key as a producer can have in flight, and one before
// them. It returns their headers, with the offsets that they got.
func (f *fixture) sendInFlight() (sent []batch.Header) {
	f.t.Helper()
	for sequence := range int32(retainedBatches + 1) {
		b := keyedBatch(f.t, batch.BuildOptions{Producer: &batch.Producer{ID: 7, Sequence: sequence}}, "k", "v")
		h := b.Header()
		got, err := f.produce(b)
		f.must(err)
		h.BaseOffset = got.BaseOffset
		sent = append(sent, h)
	}
	return sent
}

// wantCopyToRecognise replays the log as a new replica does, and sends it the batches again.
func (f *compactedQueue) wantCopyToRecognise(sent []batch.Header) {
	f.t.Helper()
	p := f.settled()
	other := f.manager.newPartition(&localReplica{id: p.ID, plog: p.plog}, f.image.TopicByID(topicID), *p.config.Load())
	other.machine.Apply(f.entries(0))
	for _, h := range sent[1:] {
		duplicate, err := other.machine.producers.producers[h.ProducerID].check(h, nil)
		if err != nil || duplicate == nil || duplicate.base != h.BaseOffset {
			f.t.Errorf("sequence %d at offset %d is taken for %+v: %v", h.BaseSequence, h.BaseOffset, duplicate, err)
		}
	}
}

func TestACopyOfACompactedLogRecognisesEveryRetry(t *testing.T) {
	testHeldQueue(t, compacted(), func(f *heldQueue) {
		sent := f.sendInFlight()
		f.put("k", "last")
		f.fillSegment()
		if !f.fixture.compact() {
			f.t.Fatal("nothing was compacted")
		}
		f.wantCopyToRecognise(sent)
		f.see("1:empty", "2:empty", "3:empty", "4:empty", "5:empty", "6:k=last")
	})
}

func TestACopyOfAReclaimedLogRecognisesEveryRetry(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.delayedJob()
		sent := f.sendInFlight()
		f.pass(60, group)
		f.tend()
		f.wantFreed(true)
		f.wantCopyToRecognise(sent)
	})
}
