package routing

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/distinct"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
)

// Message is a message as a client of AMQP publishes or gets it.
type Message struct {
	Exchange, Key string
	Properties    amqp.Properties
	Body          []byte
}

// The headers of a record that stand for the parts of a Message. docs/amqp.md describes the form.
const (
	headerPrefix   = "amqp."
	exchangeHeader = headerPrefix + "exchange"
	keyHeader      = headerPrefix + "routing-key"
	// typedHeader is a field table with the message's headers that are no strings. SQS hides it,
	// because of its prefix.
	typedHeader = "balsa.amqp.typed"
	// recordKeyHeader is the header of a Message that stands for the key of its record.
	recordKeyHeader = "balsa.key"
	delayHeader     = "x-delay"
)

// propertyHeaders has the header of each property.
var propertyHeaders = [amqp.PropertyCount]string{
	amqp.ContentType: "amqp.content-type", amqp.ContentEncoding: "amqp.content-encoding",
	amqp.DeliveryMode: "amqp.delivery-mode", amqp.Priority: "amqp.priority",
	amqp.CorrelationID: "amqp.correlation-id", amqp.ReplyTo: "amqp.reply-to", amqp.Expiration: "amqp.expiration",
	amqp.MessageID: "amqp.message-id", amqp.SentAt: "amqp.timestamp", amqp.Type: "amqp.type",
	amqp.UserID: queueing.UserIDHeader, amqp.AppID: "amqp.app-id", amqp.ClusterID: "amqp.cluster-id",
}

// isReserved says whether only brokers may write a record header. A publisher's header of that name
// is kept in typedHeader alone.
func isReserved(name string) bool {
	return name == typedHeader || strings.HasPrefix(name, headerPrefix) || strings.HasPrefix(name, "__dlq.") ||
		strings.HasPrefix(name, "sqs.")
}

// isInstruction says whether a record header tells the queue what to do. Consumers do not get it,
// because they often publish a message again with all its headers.
func isInstruction(name string) bool {
	switch name {
	case queueing.DelayHeader, queueing.DeliverAtHeader, queueing.TTLHeader, queueing.IDHeader, priority.Header,
		queueing.RecipientHeader:
		return true
	}
	return false
}

// Check refuses a message with an invalid expiration.
func (m *Message) Check() *amqp.Error {
	if !m.Properties.Has(amqp.Expiration) {
		return nil
	}
	text := m.Properties.Get(amqp.Expiration)
	if ms, err := strconv.ParseInt(text, 10, 64); err != nil || ms < 0 || ms > maxMillis {
		return failed("invalid expiration '%s': want whole milliseconds, from 0 to %d", text, int64(maxMillis))
	}
	return nil
}

// TakeKeys returns the routing key with those of the headers CC and BCC. It removes BCC.
func (m *Message) TakeKeys() ([]string, *amqp.Error) {
	keys, headers := []string{m.Key}, m.Properties.Headers()
	for _, name := range []string{"CC", "BCC"} {
		value, present := headers.Get(name)
		if !present {
			continue
		}
		list, ok := value.([]any)
		if !ok {
			return keys, failed("invalid message: the header %s must be an array, got %s", name, amqp.TypeName(value))
		}
		for _, element := range list {
			if k, ok := element.(string); ok && len(k) <= amqp.MaxShortString {
				keys = append(keys, k)
			}
		}
		m.Properties.SetHeaders(headers.Without("BCC"))
	}
	return keys, nil
}

// Record returns the record of a message that has taken a route. It shares the body.
func (m *Message) Record(route Route) kgo.Record {
	p := &m.Properties
	r := kgo.Record{Value: m.Body, Headers: make([]kgo.RecordHeader, 0, len(p.Headers())+4)}
	add := func(name string, value []byte) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: value})
	}
	if m.Exchange != "" {
		add(exchangeHeader, []byte(m.Exchange))
		if m.Key != "" {
			r.Key = []byte(m.Key)
		}
	}
	add(keyHeader, []byte(m.Key))
	for which := range amqp.PropertyCount {
		if which != amqp.Headers && p.Has(which) {
			add(propertyHeaders[which], []byte(p.Get(which)))
		}
	}
	var typed amqp.Table
	names := distinct.Set[string]{}
	for _, f := range p.Headers() {
		if !names.Add(f.Name) {
			continue
		}
		if ms := delayIn(f); ms > 0 && route.Delayed {
			add(queueing.DelayHeader, strconv.AppendInt(nil, ms, 10))
			f.Value = -ms // so that it is not delayed again if its consumer publishes it
		}
		if _, isString := f.Value.(string); !isString || isReserved(f.Name) {
			typed = append(typed, f)
		}
		if f.Name == recordKeyHeader {
			r.Key = amqp.Text(f.Value)
		} else if !isReserved(f.Name) {
			add(f.Name, amqp.Text(f.Value))
		}
	}
	if len(typed) > 0 || p.Has(amqp.Headers) && len(p.Headers()) == 0 {
		add(typedHeader, typed.Encode())
	}
	if p.Has(amqp.Expiration) {
		add(queueing.TTLHeader, []byte(p.Get(amqp.Expiration)))
	}
	return r
}

// delayIn returns the milliseconds of an x-delay header, or 0.
func delayIn(f amqp.Field) (ms int64) {
	if f.Name == delayHeader {
		ms, _ = queueing.HeaderMillis(queueing.DelayHeader, amqp.Text(f.Value))
	}
	return ms
}

// urgentAbove is the highest priority that is normal in a quorum queue.
const urgentAbove = 4

// PriorityIn returns the priority.Header of the message in a queue, or "". q is the queue's declaration
// or nil, and configs are those of its topic. A classic queue without x-max-priority ignores
// priorities. Other queues without it have two, as quorum queues do.
func (m *Message) PriorityIn(q *Queue, configs map[string]string) string {
	text := m.Properties.Get(amqp.Priority)
	if most := configs[queueing.ConfigMaxPriority]; most != "" && most != "0" {
		return text
	}
	if n, _ := strconv.Atoi(text); n > urgentAbove && (q == nil || q.Quorum()) {
		return priority.High.String()
	}
	return ""
}

// WithPriority returns a copy of a record with the result of PriorityIn.
func WithPriority(r kgo.Record, level string) *kgo.Record {
	if level != "" {
		r.Headers = append(slices.Clip(r.Headers), kgo.RecordHeader{Key: priority.Header, Value: []byte(level)})
	}
	return &r
}

// maxTypedBytes bounds a typedHeader that is read. Any producer can write that header.
const maxTypedBytes = 256 << 10

// MessageOf returns the message of a record in a queue. A record of another front end looks as if
// it had come through the default exchange.
func MessageOf(r *kgo.Record, queue string) Message {
	m := Message{Key: queue, Body: r.Value}
	var headers, typed amqp.Table
	for _, h := range r.Headers {
		switch {
		case h.Key == exchangeHeader:
			m.Exchange = string(h.Value)
		case h.Key == keyHeader:
			m.Key = string(h.Value)
		case h.Key == typedHeader && len(h.Value) <= maxTypedBytes:
			typed, _ = amqp.DecodeTable(h.Value) // after an error, the other headers stay strings
			m.Properties.SetHeaders(nil)
		case strings.HasPrefix(h.Key, headerPrefix):
			if which := slices.Index(propertyHeaders[:], h.Key); which >= 0 {
				m.Properties.Set(amqp.Property(which), string(h.Value))
			}
		case !isReserved(h.Key) && !isInstruction(h.Key):
			headers = append(headers, amqp.Field{Name: h.Key, Value: string(h.Value)})
		}
	}
	if r.Key != nil && (m.Exchange == "" || string(r.Key) != m.Key) {
		headers = append(headers, amqp.Field{Name: recordKeyHeader, Value: string(r.Key)})
	}
	if headers = withTypes(headers, typed); len(headers) > 0 {
		m.Properties.SetHeaders(headers)
	}
	return m
}

// withTypes gives headers of text their typed values. A header that a Kafka program has changed
// since stays text.
func withTypes(headers, typed amqp.Table) amqp.Table {
	if len(typed) == 0 {
		return headers
	}
	values := byName(typed)
	for i, f := range headers {
		if value, ok := values[f.Name]; ok && bytes.Equal(amqp.Text(value), amqp.Text(f.Value)) {
			headers[i].Value = value
		}
		delete(values, f.Name)
	}
	for _, f := range typed {
		if isReserved(f.Name) {
			headers = append(headers, f)
		}
	}
	return headers
}
