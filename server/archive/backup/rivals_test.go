package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/server/archive/object"
	"balsa/server/metadata"
)

// copyOfNode2 stores a full copy of the metadata, as another controller would.
func (f *fixture) copyOfNode2(at int64, image *metadata.Image) name {
	n, parts := f.writer.fullCopy(at, image)
	n.node = 2
	f.Must(object.Put(f.T.Context(), f.opened, f.writer.Timeline.path(n), parts))
	return n
}

// checkProducers fails unless the latest metadata in the backup has the fixture's producer ids.
func (f *fixture) checkProducers() {
	f.T.Helper()
	v, err := f.reader().Version(f.T.Context(), Latest)
	if f.Must(err); v.Image.NextProducer != f.Image.NextProducer {
		f.T.Errorf("the backup has %d changes of %d", v.Image.NextProducer, f.Image.NextProducer)
	}
}

// A deposed controller's upload may land late, and have a later time than its successor's copy.
func TestALateObjectOfADeposedControllerHidesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueuesFixture(t, 0)
		old := f.Image
		late := f.copyOfNode2(f.change(), old)
		f.change()
		f.declare("later", routing.Holder{})
		at := f.change()
		f.checkProducers()
		found, err := f.reader().Topics(t.Context(), 0, at)
		if f.Must(err); len(found.Named("later")) != 1 {
			t.Errorf("a search finds %+v", found)
		}

		// Its late changes do not bring its series back.
		late.time, late.part = at, late.part+1
		entry := metadata.Entry{Base: old.Version}
		parts := withTable(&changesTable{version: old.Version, entry: entry.Encode()}, nil)
		f.Must(object.Put(t.Context(), f.opened, f.writer.Timeline.path(late), parts))
		f.newWriter()
		at = f.change()
		late.time, late.part = at, late.part+1
		f.Must(object.Put(t.Context(), f.opened, f.writer.Timeline.path(late), parts))
		f.checkProducers()
	})
}

// The former controller's clock may be a little ahead, or this node's round late.
func TestANewControllersCopyComesAfterTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueuesFixture(t, 0)
		f.now = time.Now()
		f.copyOfNode2(f.now.Add(Period).UnixMilli(), f.Image)
		f.change()
		f.round()
		f.checkProducers()
	})
}

// A node may lose the metadata's leadership and win it back between two of its rounds.
func TestASeriesEndsWithItsEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueuesFixture(t, 0)
		f.copyOfNode2(f.change()+1, f.Image)
		f.epoch += 2
		if f.change(); !f.writer.metadata.last.isCopy() {
			t.Error("the series goes on after another controller's copy, so an expiry would delete its beginning")
		}
		f.checkProducers()
	})
}
