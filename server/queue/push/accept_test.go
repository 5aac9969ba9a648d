package push

import (
	"testing"
	"testing/synctest"
	"time"
)

type ackOf Lock

func (a ackOf) Held() Lock { return Lock(a) }

// accept acknowledges the held messages with the credit, and says whether the session has taken them.
func (c *client) accept() (taken bool) {
	c.Lock()
	defer c.Unlock()
	for _, l := range c.held {
		taken = c.session.Accept(ackOf(l), false)
	}
	c.held = nil
	return taken
}

func (c *client) wantStages(applied, committed, recalled int) {
	c.world.Helper()
	c.Lock()
	defer c.Unlock()
	if want := [...]int{applied, committed, recalled}; c.stages != want {
		c.world.Errorf("applied, committed and recalled: %v, want %v", c.stages, want)
	}
}

func TestAcksShareTheEntriesOfAcquisitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 20
		w := newWorld(t)
		c := w.consume(2, 1, Profile{})
		before := w.entries.Load()
		for range messages {
			w.produce(1)
			time.Sleep(moment / 10)
			c.accept()
			time.Sleep(moment / 10)
		}
		c.wantStages(messages, messages-1, 0)
		time.Sleep(3 * tickInterval)
		c.wantStages(messages, messages, 0)
		if n := w.entries.Load() - before; n != messages+1 || !w.engine.Done(messages-1) {
			t.Errorf("%d messages took %d entries", messages, n)
		}
	})
}

func TestGatheredAcksShareOneCall(t *testing.T) {
	for _, messages := range []int{2, 20} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			c := w.consume(2, 100, Profile{})
			w.produce(messages)
			time.Sleep(moment)
			before := w.entries.Load()
			for i := range messages {
				c.Lock()
				c.session.AcceptLater(ackOf(c.held[i]))
				c.Unlock()
				synctest.Wait()
			}
			c.wantStages(0, 0, 0)
			time.Sleep(4 * tickInterval)
			c.wantStages(messages, messages, 0)
			if n := w.entries.Load() - before; n != 1 {
				t.Errorf("%d acknowledgements took %d entries", messages, n)
			}
		})
	}
}

func TestNewLeaderRecallsUncommittedAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		c := w.consume(2, 1, Profile{})
		w.produce(1)
		time.Sleep(moment)
		c.accept()
		time.Sleep(moment / 10)
		w.elect()
		time.Sleep(3 * tickInterval)
		c.wantStages(1, 0, 1)
	})
}

func TestAcksNeedTheRightButNoQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		throttled, denied := w.consume(2, 1, Profile{}), w.consume(3, 1, Profile{})
		w.produce(2)
		time.Sleep(moment)
		w.change(func() { w.quotaFrom = time.Now().Add(time.Minute) })
		throttled.accept()
		time.Sleep(3 * tickInterval)
		throttled.wantStages(1, 1, 0)
		w.change(func() { w.denied = true })
		denied.accept()
		time.Sleep(3 * tickInterval)
		if denied.wantStages(0, 0, 1); !w.engine.Holds(group, denied.session.member) {
			t.Error("a consumer without the right has finished a record")
		}
	})
}

// Consumer priorities and the queue's length depend on the credit that the leader knows.
func TestAcksBringAllCreditBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		high, low := w.consume(2, 5, Profile{Priority: 1}), w.consume(3, 5, Profile{})
		w.produce(2)
		time.Sleep(moment)
		high.want("0/1", "1/1")
		high.accept()
		time.Sleep(moment / 10)
		w.produce(5)
		time.Sleep(moment)
		high.want("2/1", "3/1", "4/1", "5/1", "6/1")
		low.want()
	})
}
