package mirror

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// alterSource sets a config of the source's topic t.
func (w *world) alterSource(name, value string) {
	w.Helper()
	change := []kadm.AlterConfig{{Name: name, Value: &value}}
	w.ok(kadm.NewClient(w.client(sourceAddress)).AlterTopicConfigs(w.ctx, change, "t"))
}

func TestPauseThatMayMissTombstones(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "120000"}
	withScripted(t, configs, func(w *world, s *scripted) {
		entries := []entry{stored(1, "a", 0)}
		add := func(offset int64) {
			entries = append(entries, stored(1, "a", offset))
			s.set(0, entries...)
		}
		add(1)
		w.copyOnce()
		time.Sleep(3 * time.Minute)
		add(2)
		w.copyOnce() // a long pause, but nothing is compacted
		time.Sleep(time.Minute)
		add(4)
		w.copyOnce() // a short pause
		time.Sleep(3 * time.Minute)
		add(6)
		w.wantIncomplete("tombstones may be lost")
		w.alterSource("delete.retention.ms", "86400000")
		w.alterSource("cleanup.policy", "delete")
		w.wantIncomplete("tombstones may be lost", func(c *Config) { c.SkipDeleted = true })
		w.want("the copy", w.copied("t"), "[0:a0 1:a1 2:a2 4:a4]")
	})
}

func TestShortLifeOfTombstones(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}
	withScripted(t, configs, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0, 2))
		w.copyOnce()
		s.set(0, stored(1, "a", 0, 2), stored(1, "a", 4))
		w.wantIncomplete("tombstones may be lost")
	})
}

func TestLagThatMayMissTombstones(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "120000"}
	withScripted(t, configs, func(w *world, s *scripted) {
		var entries []entry
		for offset := range int64(50) {
			entries = append(entries, stored(1, "a", offset))
		}
		s.set(0, append(entries, stored(1, "a", 51))...)
		w.wantIncomplete("tombstones may be lost", func(c *Config) { c.Rate = 20 })
	})
}

func TestLoweredRetentionShortensThePause(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "86400000"}
	withScripted(t, configs, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		w.copyOnce()
		w.alterSource("delete.retention.ms", "60000")
		time.Sleep(2 * time.Minute)
		s.set(0, stored(1, "a", 2))
		w.wantIncomplete("tombstones may be lost")
		w.alterSource("delete.retention.ms", "86400000")
		w.wantIncomplete("tombstones may be lost")
	})
}

func TestCompactionOnlyDuringAPause(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "delete", "delete.retention.ms": "60000"}
	withScripted(t, configs, func(w *world, s *scripted) {
		s.set(0, stored(1, "a", 0))
		w.copyOnce()
		time.Sleep(2 * time.Minute)
		s.set(0, stored(1, "a", 2))
		w.wantIncomplete("tombstones may be lost")
	})
}

func TestCopyThatGoesBackLosesItsTimes(t *testing.T) {
	weekAgo := time.Now().Add(-7 * 24 * time.Hour)
	top := &topic{rules: rules{tombstones: time.Hour}, note: note{Complete: time.Now().UnixMilli()}}
	top.target = &described{mirror: &mirroring.Topic{Source: mirroring.Source{Created: weekAgo.UnixMilli()}}}
	p := newProgress(top)
	top.progress = []*progress{p}
	c := &cursor{partition: partition{topic: top}, hasRecords: true}
	p.locate(mirroring.State{End: 1000}, -1)
	p.reach(500, 1000)
	p.locate(mirroring.State{End: 900}, 900) // an answer that another lane's write has overtaken
	p.observe(bounds{500, 1000, 1000}, time.Now())
	if err := c.checkTombstones(run{holes: true}, time.Now()); err != nil || p.read().complete.IsZero() {
		t.Errorf("after a late answer: %+v, %v", p.read(), err)
	}
	p.locate(mirroring.State{End: 10}, 1000)
	if c.checkTombstones(run{holes: true}, time.Now()) == nil || top.noteNow().Complete != 0 {
		t.Errorf("the copy has gone back, but has the times of its later state: %+v", top.noteNow())
	}
}

func TestFirstCopyThatBeginsLateSurvivesARestart(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "120000"}
	withScripted(t, configs, func(w *world, s *scripted) {
		var entries []entry
		for i := range int64(60) {
			entries = append(entries, stored(1, "a", 2*i))
		}
		s.set(0, entries...)
		runBriefly := func() {
			stop := w.start(w.mirror())
			time.Sleep(3 * time.Second)
			_ = stop()
		}
		w.setFilter(func(_ string, key kmsg.Key) (arrives, answered bool) { return key != kmsg.Fetch, true })
		runBriefly()
		w.setFilter(nil)
		time.Sleep(3 * time.Minute)
		runBriefly()
		if n := len(w.copied("t")); n == 0 || n == len(entries) {
			w.Fatalf("%d records are copied: the test proves nothing", n)
		}
		w.copyOnce()
	})
}
