package amqpserver

import "time"

// ackTimer closes a channel whose client holds a message for longer than x-consumer-timeout.
type ackTimer struct {
	timer *time.Timer
	due   time.Time // zero: it is not set
}

// watchAck makes sure that the timer fires when a delivery is overdue. The caller holds conn.mu.
func (ch *channel) watchAck(d *delivery) {
	t := &ch.ackTimer
	if d.timeout == 0 {
		return
	}
	if due := d.sent.Add(d.timeout); t.due.IsZero() || due.Before(t.due) {
		t.stop()
		t.timer, t.due = time.AfterFunc(time.Until(due), ch.checkAcks), due
	}
}

func (t *ackTimer) stop() {
	if t.timer != nil {
		t.timer.Stop()
	}
	*t = ackTimer{}
}

// checkPause is the least time between two checks, because each visits all unacknowledged messages.
const checkPause = 100 * time.Millisecond

func (ch *channel) checkAcks() {
	time.Sleep(checkPause)
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	ch.ackTimer.stop()
	now := time.Now()
	for _, d := range ch.unacked.list {
		if d.done || d.timeout == 0 {
			continue
		}
		if now.Sub(d.sent) >= d.timeout {
			ch.failLater(failed("delivery acknowledgement on channel %d timed out. Timeout value used: %d ms. "+
				"This timeout value can be configured, see consumers doc guide to learn more",
				ch.number, d.timeout.Milliseconds()), 0)
			return
		}
		ch.watchAck(d)
	}
}
