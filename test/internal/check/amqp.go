package check

import "balsa/test/internal/history"

// AMQP describes a queue with one partition and clients of RabbitMQ.
type AMQP struct {
	Queue
	SingleActive bool
	MaxMessages  int // of a queue that nobody has read before the end; 0: no limit
}

// Check checks the events of the queue as Queue does, and the promises of channels.
func (a AMQP) Check(events []*history.Event, r *Report) {
	a.Queue.Check(events, r)
	receives := of(events, history.Receive)
	for _, e := range receives {
		if e.Channel != "" && e.Count > 1 && e.Label != history.Redelivered {
			r.Add(Miscounted, e, "delivery %d of %s lacks the flag redelivered", e.Count, e.ID)
		}
	}
	stored := groupBy(receives, byID)
	checkChannelOrder(of(events, history.Send), stored, r)
	if a.MaxMessages > 0 && len(stored) > a.MaxMessages {
		r.Add(OverLength, receives[0], "the queue has %d messages, and a limit of %d", len(stored), a.MaxMessages)
	}
	if a.SingleActive {
		checkSingleActive(of(events, history.Active), r)
	}
}

// checkChannelOrder checks that the known offsets of a channel's confirmed messages ascend.
func checkChannelOrder(sends []*history.Event, receives map[string][]*history.Event, r *Report) {
	last := map[string]*history.Event{} // by the channel of its send
	for _, send := range sends {
		for _, e := range receives[send.ID] {
			if send.Channel == "" || send.Outcome != history.OK || e.Offset < 0 {
				continue
			}
			if before := last[send.Channel]; before != nil && e.Offset < before.Offset {
				r.Add(Reordered, send, "%s is stored before %s, which its channel published first", e.ID, before.ID)
			}
			last[send.Channel] = e
		}
	}
}

func checkSingleActive(spans []*history.Event, r *Report) {
	for i, a := range spans {
		for _, b := range spans[:i] {
			if a.Begin < b.End && b.Begin < a.End {
				r.Add(TwoActive, a, "the consumers of the channels %s and %s were both active", a.Channel, b.Channel)
			}
		}
	}
}
