package amqp

import (
	"container/list"

	"balsa/protocol/amqp"
)

// confirms follows the publishes of a channel until they are stored, also without confirm.select.
type confirms struct {
	selected  bool
	published uint64    // the number of the latest publish, also without confirm.select
	last      uint64    // the sequence number of the latest publish
	open      list.List // of *publishing, the oldest first
	// The next basic.ack confirms count messages, up to the sequence number upTo.
	upTo, count uint64
	refusals    int // since the last tx.commit
}

func (ch *channel) selectConfirms() *amqp.Error {
	if ch.tx != nil {
		return failed("cannot switch from tx to confirm mode")
	}
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	ch.confirms.selected = true
	return nil
}

func (c *confirms) add(p *publishing) {
	c.published++
	p.number = c.published
	if p.element = c.open.PushBack(p); c.selected {
		c.last++
		p.sequence = c.last
	}
}

// answered counts an answer. After the last one it returns and confirms the message. A slow queue
// does not delay the confirms of other queues. The caller holds conn.mu, and calls flushConfirms.
func (p *publishing) answered() {
	if p.pending--; p.pending > 0 {
		return
	}
	ch, c := p.channel, &p.channel.confirms
	oldest := c.open.Front() == p.element
	c.open.Remove(p.element)
	ch.server.traffic.countPublish(ch.conn.vhost, p)
	if p.refused {
		c.refusals++
		ch.server.counts.refused.Add(1)
	} else if !p.routed {
		p.returnUnroutable()
	}
	switch {
	case p.sequence == 0:
	case oldest && !p.refused:
		c.upTo, c.count = p.sequence, c.count+1
	case p.refused:
		ch.flushConfirms()
		ch.conn.send(ch.number, &amqp.BasicNack{Tag: p.sequence, Requeue: true})
	default:
		ch.conn.send(ch.number, &amqp.BasicAck{Tag: p.sequence})
	}
}

func (p *publishing) returnUnroutable() {
	ch := p.channel
	if ch.server.counts.unroutable.Add(1); p.mandatory {
		m := &amqp.BasicReturn{Code: amqp.NoRoute, Text: amqp.NoRoute.String(), Exchange: p.Exchange, Key: p.Key}
		ch.conn.sendContent(ch.number, m, &p.Message)
	}
}

// flushConfirms confirms the oldest messages with one frame, and sends the settlements that have waited for
// them. The caller holds conn.mu.
func (ch *channel) flushConfirms() {
	ch.resumeSettlements()
	if c := &ch.confirms; c.count > 0 {
		ch.conn.send(ch.number, &amqp.BasicAck{Tag: c.upTo, Multiple: c.count > 1})
		c.count = 0
	}
}

// awaitPublishes waits until all publishes of the channel have their answers. The caller holds
// conn.mu.
func (ch *channel) awaitPublishes() {
	for ch.confirms.open.Len() > 0 {
		ch.conn.progress.Wait()
	}
}
