package work

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"balsa/protocol/amqp"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// maxUnconfirmed is the number of open sends at which a publisher waits.
const maxUnconfirmed = 24

var errNacked = errors.New("basic.nack")

// publisher is a channel with confirms.
type publisher struct {
	*amqpConn
	work *amqpWork
	last uint64 // the sequence number of the latest publish
	open []unconfirmed
}

// unconfirmed is the send of a message to one of its queues.
type unconfirmed struct {
	call
	sequence  uint64
	mayBeFull bool // one of its queues is bounded
}

// publish is a session that publishes by all routes, and mostly does not wait for its confirms.
func (w *amqpWork) publish(conn *amqpConn) {
	p := &publisher{amqpConn: conn, work: w}
	p.pushed = p.confirm
	p.call(&amqp.ConfirmSelect{})
	for more := true; more; more = p.goesOn() {
		p.poll()
		for range pick(1, 1, 1, 2, 4) {
			p.sendAny()
			p.client.sleep(pick(0, rand.N(w.Plan.Settings.Fsync)))
		}
		p.awaitConfirms(pick(0, maxUnconfirmed, maxUnconfirmed))
	}
	p.awaitConfirms(0)
	for _, u := range p.open {
		_ = u.end(p.err)
	}
}

func (p *publisher) sendAny() {
	switch w, dice := p.work, rand.IntN(20); {
	case p.err != nil:
	case dice == 0: // the binding is new, and mostly made at another node
		word, other := fmt.Sprint(rand.Uint32()), p.client.dialAMQP()
		defer other.drop()
		if other.call(bind(w.backlog, topicExchange, word+".*")); other.err == nil {
			p.send(topicExchange, word+".new", w.jobs, w.backlog)
		}
	case dice < 3:
		p.send(topicExchange, "other", w.jobs)
	case dice < 11:
		p.send(fanoutExchange, "", w.jobs, w.backlog)
	default:
		name := pick(w.jobs, w.backlog)
		p.send("", name, name)
	}
}

// send publishes a message that must reach some queues.
func (p *publisher) send(exchange, key string, queues ...string) {
	c := p.client
	p.last++
	e := history.Event{Op: history.Send, ID: c.newID(), Channel: p.channel, Offset: -1}
	if exchange != "" {
		e.Key = key
	}
	mayBeFull := c.Has(plan.Bounded) && slices.Contains(queues, p.work.backlog)
	for _, e.Topic = range queues {
		p.open = append(p.open, unconfirmed{c.begin(e), p.last, mayBeFull})
	}
	frames := amqp.AppendMethod(nil, 1, &amqp.BasicPublish{Exchange: exchange, Key: key})
	p.write(amqp.AppendContent(frames, 1, new(amqp.Properties), c.recordOf(e).Value, frameMax))
}

// awaitConfirms waits until at most some sends are open.
func (p *publisher) awaitConfirms(most int) {
	for p.err == nil && len(p.open) > most {
		p.next()
	}
}

// confirm handles basic.ack and basic.nack. After a nack, any of the queues may have the message.
func (p *publisher) confirm(in incoming) {
	var named amqp.BasicAck
	var err error
	switch m := in.method.(type) {
	case *amqp.BasicAck:
		named = *m
	case *amqp.BasicNack:
		named, err = amqp.BasicAck{Tag: m.Tag, Multiple: m.Multiple}, errNacked
	}
	before := len(p.open)
	p.open = slices.DeleteFunc(p.open, func(u unconfirmed) bool {
		ends := u.sequence == named.Tag || named.Multiple && u.sequence < named.Tag
		if ends && (err == nil || !u.mayBeFull) {
			_ = u.stored(0, -1, err)
		}
		return ends
	})
	if len(p.open) == before {
		p.fail(fmt.Errorf("%s: no publish waits for the confirm %d", history.Malformed, named.Tag))
	}
}
