//go:build e2e

package rules

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

const (
	delayHeader    = "balsa.delay.ms"
	atHeader       = "balsa.deliver.at"
	ttlHeader      = "balsa.ttl.ms"
	priorityHeader = "balsa.priority"
	idHeader       = "balsa.deduplication.id"
)

// message is a message to send. A way in passes a header by its own flag, field or property, if it
// has one.
type message struct {
	key, value string
	headers    texts
	raw        bool // pass all headers as headers
}

func keyed(value string) message { return message{key: mainKey, value: value} }

func (m message) with(header, value string) message {
	m.headers = texts{header: value}
	return m
}

func records(messages []message) (all []*kgo.Record) {
	for _, m := range messages {
		r := kgo.StringRecord(m.value)
		if m.key != "" {
			r.Key = []byte(m.key)
		}
		for name, value := range m.headers {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		all = append(all, r)
	}
	return all
}

// partitionOf hashes a key as Kafka's Java client does. It returns 0 for no key.
func partitionOf(key string, partitions int32) int32 {
	if key == "" {
		return 0
	}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(kgo.KeyStringRecord(key, ""), int(partitions)))
}

// These keys share one of six partitions. It is not partition 0, where a sender that ignores keys
// would put them.
var mainKey, otherKey = keyOfPartition("main", 4), keyOfPartition("other", 4)

func keyOfPartition(prefix string, partition int32) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); partitionOf(key, 6) == partition {
			return key
		}
	}
}

// kind groups the ways in for which the manual makes the same promises.
type kind int

const (
	tick        kind = iota // has its own id, and enters a full queue
	scheduleRun             // has its own id
	sender                  // gets a result for each message
	producer                // chooses partitions itself, and gets a result for each batch
	redrive                 // keeps ids only in a unique queue, and leaves dead letters that do not fit
	deadLetter              // is never a duplicate, and enters a full queue
)

type wayIn struct {
	name string
	kind kind
	// send returns when the queue has stored or refused each message. A duplicate is no error.
	send func(*cell, []message) error
	// full and invalid are parts of the errors for a full queue and an invalid header. Empty: any error.
	full, invalid string
}

func waysIn() []wayIn {
	return []wayIn{
		{"command", sender, sendByCommand, "", delayHeader},
		{"console", sender, each(sendByConsole), "", delayHeader},
		{"sqs", sender, sendBySQS, "OverLimit", "InvalidParameterValue"},
		{"amqp", sender, sendByAMQP, "basic.nack", ""},
		{"kafka", producer, sendByKafka, "POLICY_VIOLATION", "INVALID_RECORD"},
		{"package", sender, sendByPackage, "", delayHeader},
		{"tick", tick, sendByTick, "", delayHeader},
		{"schedule-run", scheduleRun, each(sendByScheduleRun), "", delayHeader},
		{"redrive", redrive, sendByRedrive, "dead letters stay: [b]", ""},
		{"dead-topic", deadLetter, sendByDeadLetterTopic, "", ""},
		{"dead-exchange", deadLetter, sendByDeadLetterExchange, "", ""},
	}
}

func each(send func(*cell, message) error) func(*cell, []message) error {
	return func(c *cell, messages []message) (err error) {
		for _, m := range messages {
			err = errors.Join(err, send(c, m))
		}
		return err
	}
}

func sendByPackage(c *cell, messages []message) error {
	return c.queues.Send(c.Context(), c.name, records(messages)...).FirstErr()
}

// sendByCommand sends neighbours with equal flags by one command.
func sendByCommand(c *cell, messages []message) (err error) {
	var values []string
	for i, m := range messages {
		values = append(values, m.value)
		if i+1 == len(messages) || !slices.Equal(m.flags(), messages[i+1].flags()) {
			_, failed := c.command(slices.Concat([]string{"send", c.name}, m.flags(), values)...)
			values, err = nil, errors.Join(err, failed)
		}
	}
	return err
}

func (m message) flags() (flags []string) {
	formats := texts{
		delayHeader: "--delay=%sms", atHeader: "--at=%s", ttlHeader: "--ttl=%sms",
		priorityHeader: "--priority=%s", idHeader: "--deduplication-id=%s",
	}
	if m.key != "" {
		flags = append(flags, "--key="+m.key)
	}
	for name, value := range m.headers {
		if format, ok := formats[name]; ok && !m.raw {
			flags = append(flags, fmt.Sprintf(format, value))
		} else {
			flags = append(flags, "--header="+name+"="+value)
		}
	}
	return flags
}

func sendByConsole(c *cell, m message) error {
	form := url.Values{"key": {m.key}, "value": {m.value}}
	for name, value := range m.headers {
		switch {
		case name == delayHeader && !m.raw:
			form.Set("delay", value+"ms")
		case name == atHeader && !m.raw:
			form.Set("delay", value)
		case name == priorityHeader && !m.raw:
			form.Set("priority", value)
		default:
			form.Set("headers", form.Get("headers")+name+": "+value+"\n")
		}
	}
	err := c.console("/queues/"+c.name+"/send", form)
	if err != nil && strings.Contains(err.Error(), "has this id") {
		return nil
	}
	return err
}

func sendBySQS(c *cell, messages []message) error {
	var entries []fields
	for i, m := range messages {
		attributes := fields{}
		entry := fields{"Id": strconv.Itoa(i), "MessageBody": m.value, "MessageAttributes": attributes}
		if m.key != "" {
			entry["MessageGroupId"] = m.key
		}
		for name, value := range m.headers {
			if name == idHeader {
				entry["MessageDeduplicationId"] = value
			} else {
				attributes[name] = fields{"DataType": "String", "StringValue": value}
			}
		}
		entries = append(entries, entry)
	}
	var response struct{ Failed []fields }
	err := c.sqs("SendMessageBatch", fields{"QueueUrl": c.name, "Entries": entries}, &response)
	if len(response.Failed) > 0 {
		return fmt.Errorf("SendMessageBatch: %v", response.Failed)
	}
	return err
}

func sendByAMQP(c *cell, messages []message) error { return publish(c.amqp(), c.name, messages) }

func publish(conn *amqpclient.Conn, to string, messages []message) (err error) {
	for _, m := range messages {
		p := amqpclient.Message{Key: to, Body: m.value, Properties: map[amqp.Property]string{}}
		if m.key != "" {
			p.Headers = p.Headers.With("balsa.key", m.key)
		}
		for name, value := range m.headers {
			switch _, notNumber := strconv.Atoi(value); {
			case name == priorityHeader && notNumber == nil:
				p.Properties[amqp.Priority] = value
			case name == ttlHeader && notNumber == nil:
				p.Properties[amqp.Expiration] = value
			default:
				p.Headers = p.Headers.With(name, value)
			}
		}
		err = errors.Join(err, conn.Publish(p))
	}
	return err
}

// sendByKafka sends one batch to each partition.
func sendByKafka(c *cell, messages []message) error {
	cl := c.kafka(kgo.DefaultProduceTopic(c.name), kgo.ManualFlushing())
	// A record that is too large loads the topic's partitions, and is never sent. Without it, the flush
	// could begin while the client still moves records to their partitions.
	loaded := make(chan struct{})
	cl.Produce(c.Context(), kgo.SliceRecord(make([]byte, 1<<20)), func(*kgo.Record, error) { close(loaded) })
	<-loaded
	errs := make([]error, len(messages))
	for i, r := range records(messages) {
		cl.Produce(c.Context(), r, func(_ *kgo.Record, err error) { errs[i] = err })
	}
	must(c, cl.Flush(c.Context()))
	return errors.Join(errs...)
}

// createSchedule names a schedule after the message's value. It drops the id, which the broker sets.
func (c *cell) createSchedule(m message, paused bool) error {
	headers := maps.Clone(m.headers)
	delete(headers, idHeader)
	return c.queues.CreateSchedule(c.Context(), queue.Schedule{
		Name: m.value, Queue: c.name, Cron: "* * * * *", Key: m.key, Value: m.value, Headers: headers, Paused: paused,
	})
}

func sendByScheduleRun(c *cell, m message) error {
	err := c.createSchedule(m, true)
	if err == nil {
		_, err = c.queues.RunSchedule(c.Context(), c.name, m.value)
	}
	return err
}

// sendByTick deletes each schedule after its first tick. The ticks of one minute have no order.
func sendByTick(c *cell, messages []message) error {
	due := make([]time.Time, len(messages))
	for i, m := range messages {
		due[i] = time.Now().Truncate(time.Minute).Add(time.Minute)
		if err := c.createSchedule(m, false); err != nil {
			return err
		}
	}
	// The deletion must not wait for a slot, or the next tick could come first.
	<-c.slots
	defer func() { c.slots <- struct{}{} }()
	for i, m := range messages {
		// The first tick is a minute later if the creation took until after the full minute.
		deadline := due[i].Add(time.Minute + waitTimeout)
		time.Sleep(time.Until(due[i]))
		for last := (time.Time{}); last.IsZero(); {
			if time.Now().After(deadline) {
				return fmt.Errorf("schedule %s has not ticked", m.value)
			}
			time.Sleep(time.Second / 2)
			var err error
			last, err = c.queues.LastTick(c.Context(), c.name, m.value)
			must(c, err)
		}
		must(c, c.queues.DeleteSchedule(c.Context(), c.name, m.value))
	}
	return nil
}

func (c *cell) nextSource() string {
	c.sources++
	return fmt.Sprint(c.name, "-source", c.sources)
}

// rejectInSource rejects the messages in a new queue, and waits until their dead letters are written.
func (c *cell) rejectInSource(deadLetters string, messages []message) (source string) {
	spec := queue.Spec{Name: c.nextSource(), Partitions: min(c.partitions, 2), DeadLetters: deadLetters}
	if n, ok := c.rule.spec.Configs[maxPriority]; ok {
		spec.Configs = texts{maxPriority: n}
	}
	c.create(spec)
	for _, r := range records(messages) {
		must(c, c.queues.Send(c.Context(), spec.Name, r).FirstErr())
		got, err := c.queues.Receive(c.Context(), spec.Name, queue.ReceiveOptions{Wait: waitTimeout})
		if err != nil || len(got) == 0 {
			c.Fatalf("%s delivers nothing: %v", spec.Name, err)
		}
		must(c, c.queues.Reject(c.Context(), got[0].Receipt)[got[0].Receipt])
		c.awaitCounts(spec.Name, counts{})
	}
	return spec.Name
}

func sendByDeadLetterTopic(c *cell, messages []message) error {
	c.rejectInSource(c.name, messages)
	return nil
}

// sendByRedrive moves the dead letters of another queue. Its error lists those that stay.
func sendByRedrive(c *cell, messages []message) error {
	source := c.rejectInSource("", messages)
	_, err := c.queues.Redrive(c.Context(), source, queue.RedriveOptions{To: c.name})
	if left := c.values(source + queue.DeadLetterSuffix); len(left) > 0 {
		return errors.Join(fmt.Errorf("dead letters stay: %v", left), err)
	}
	return err
}

func sendByDeadLetterExchange(c *cell, messages []message) error {
	conn, source := c.amqp(), c.nextSource()
	// The empty routing key keeps keyless messages keyless.
	arguments := amqp.Table{}.With("x-dead-letter-exchange", source).With("x-dead-letter-routing-key", "")
	conn.Do(
		&amqp.ExchangeDeclare{Exchange: source, Type: "fanout"}, amqpclient.Bind(source, c.name, ""),
		&amqp.QueueDeclare{Queue: source, Durable: true, Arguments: arguments},
	)
	c.deleteLater(source)
	must(c, publish(conn, source, messages))
	conn.Do(&amqp.BasicConsume{Queue: source})
	for range messages {
		d, err := conn.Delivery()
		must(c, err)
		conn.Send(1, &amqp.BasicReject{Tag: d.Method.(*amqp.BasicDeliver).Tag})
	}
	c.awaitCounts(source, counts{})
	return nil
}
