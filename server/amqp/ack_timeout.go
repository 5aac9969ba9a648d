package amqp

import "time"

// ackTimer closes a channel whose client holds a message for longer than x-consumer-timeout.
type ackTimer struct {
	timer *time.Timer
	due   time.Time // zero: it is not set
}

// checkPause is the least time between two checks by the timer, because each visits all unacknowledged
// messages.
const checkPause = 100 * time.Millisecond

// watchAck makes sure that the timer fires when a delivery is overdue. The caller holds conn.mu.
func (ch *channel) watchAck(d *delivery, timeout time.Duration) {
	t := &ch.ackTimer
	if due := d.sent.Add(timeout); timeout > 0 && (t.due.IsZero() || due.Before(t.due)) {
		t.stop()
		t.due = due
		t.timer = time.AfterFunc(max(time.Until(due), checkPause), func() {
			ch.conn.mu.Lock()
			defer ch.conn.mu.Unlock()
			ch.checkAcks()
		})
	}
}

func (t *ackTimer) stop() {
	if t.timer != nil {
		t.timer.Stop()
	}
	*t = ackTimer{}
}

// checkAcks applies the present timeouts, so a changed policy also holds for messages that were delivered
// before. The caller holds conn.mu.
func (ch *channel) checkAcks() {
	ch.ackTimer.stop()
	var of *reader
	var timeout time.Duration
	now := time.Now()
	for _, d := range ch.unacked.list {
		if d.done {
			continue
		}
		if d.reader != of {
			of, timeout = d.reader, d.reader.currentRules().timeout
		}
		if timeout > 0 && now.Sub(d.sent) >= timeout {
			ch.failLater(failed("delivery acknowledgement on channel %d timed out. Timeout value used: %d ms. "+
				"This timeout value can be configured, see consumers doc guide to learn more",
				ch.number, timeout.Milliseconds()), 0)
			return
		}
		ch.watchAck(d, timeout)
	}
}
