package routing

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
)

// The reasons in x-death.
const (
	Rejected      = "rejected"
	Expired       = "expired"
	MaxLength     = "maxlen"
	DeliveryLimit = "delivery_limit"
)

// ToExchange stands in for the dead-letter topic of a queue with a dead-letter exchange. No topic can
// have this name.
const ToExchange = "(dead-letter exchange)"

const deathHeader = "x-death"

// Death is the event that makes a message a dead letter.
type Death struct {
	Queue  *Queue // with a dead-letter exchange
	Reason string
	Time   time.Time
	// Again says that the message came to the queue as a dead letter. Otherwise its x-death is a
	// publisher's, and is replaced.
	Again bool
}

// Die turns a message into a dead letter, and returns the routing keys for the dead-letter exchange.
func (m *Message) Die(d Death) (keys []string) {
	keys, _ = m.TakeKeys() // a CC of a Kafka producer is text, and routes nothing
	queue, headers := d.Queue.Name.Name, m.Properties.Headers()
	var history []any
	if d.Again {
		history, _ = amqp.Lookup[[]any](headers, deathHeader)
	}
	if len(history) > 0 && !routedBy(history[0], keys) {
		keys = keys[:1] // a dead-letter routing key has replaced those of CC
	}
	describe := func(prefix string) {
		headers = headers.With(prefix+"exchange", m.Exchange).With(prefix+"queue", queue).
			With(prefix+"reason", d.Reason)
	}
	if describe("x-last-death-"); len(history) == 0 {
		describe("x-first-death-")
	}
	entry := m.deathEntry(d, keys)
	if i := slices.IndexFunc(history, func(e any) bool { return causeIn(e) == cause{queue, d.Reason} }); i >= 0 {
		earlier := history[i].(amqp.Table)
		count, _ := earlier.Int("count")
		entry, history = earlier.With("count", count+1), slices.Delete(history, i, i+1)
	}
	headers = headers.With(deathHeader, slices.Insert(history, 0, any(entry)))

	exchange, routingKey, _ := d.Queue.DeadLetterExchange()
	if m.Exchange = exchange.Name; routingKey != nil {
		m.Key, keys = *routingKey, []string{*routingKey}
	}
	m.Properties.SetHeaders(headers)
	m.Properties.Remove(amqp.Expiration)
	return keys
}

func (m *Message) deathEntry(d Death, keys []string) amqp.Table {
	list := make([]any, len(keys))
	for i, k := range keys {
		list[i] = k
	}
	entry := amqp.Table{
		{Name: "count", Value: int64(1)},
		{Name: "reason", Value: d.Reason},
		{Name: "queue", Value: d.Queue.Name.Name},
		{Name: "time", Value: amqp.Timestamp(d.Time.Unix())},
		{Name: "exchange", Value: m.Exchange},
		{Name: "routing-keys", Value: list},
	}
	if m.Properties.Has(amqp.Expiration) {
		return entry.With("original-expiration", m.Properties.Get(amqp.Expiration))
	}
	return entry
}

// routedBy says whether an entry of x-death has just these routing keys.
func routedBy(entry any, keys []string) bool {
	t, _ := entry.(amqp.Table)
	earlier, _ := amqp.Lookup[[]any](t, "routing-keys")
	return slices.EqualFunc(earlier, keys, func(a any, b string) bool { return a == b })
}

// cause identifies an entry of x-death.
type cause struct{ queue, reason string }

func causeIn(entry any) (c cause) {
	t, _ := entry.(amqp.Table)
	c.queue, _ = amqp.Lookup[string](t, "queue")
	c.reason, _ = amqp.Lookup[string](t, "reason")
	return c
}

// Cycles says whether a dead letter has died in a queue before, and no consumer has rejected it
// since. It would circle for ever.
func (m *Message) Cycles(queue string) bool {
	history, _ := amqp.Lookup[[]any](m.Properties.Headers(), deathHeader)
	for _, entry := range history {
		if c := causeIn(entry); c.reason == Rejected || c.queue == queue {
			return c.reason != Rejected
		}
	}
	return false
}

// Revive gives the record of a dead letter the exchange and the routing key that it had in the queue
// where it died last, because consumers often choose their handler by these. It removes the history of
// deaths, by which they count retries.
func Revive(r *kgo.Record) {
	m := MessageOf(r, "")
	history, _ := amqp.Lookup[[]any](m.Properties.Headers(), deathHeader)
	if len(history) == 0 {
		return
	}
	last, _ := history[0].(amqp.Table)
	keys, _ := amqp.Lookup[[]any](last, "routing-keys")
	if len(keys) == 0 {
		return
	}
	m.Exchange, _ = amqp.Lookup[string](last, "exchange")
	m.Key, _ = keys[0].(string)
	m.Properties.SetHeaders(slices.DeleteFunc(m.Properties.Headers(), func(f amqp.Field) bool {
		return f.Name == deathHeader || strings.HasPrefix(f.Name, "x-first-death-") ||
			strings.HasPrefix(f.Name, "x-last-death-")
	}))
	instructions := slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return !isInstruction(h.Key) })
	revived := m.Record(Route{})
	r.Key, r.Headers = revived.Key, append(revived.Headers, instructions...)
}
