//go:build e2e

package rules

import (
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

const maxPriority = "queue.max.priority"

type rule struct {
	name string
	// covers lists the flags, configs and headers of the rule, for TestComplete.
	covers      string
	spec        queue.Spec
	deadLetters bool   // the queue has a dead-letter queue
	policy      fields // if set, AMQP declares the queue, and this policy takes the place of spec
	play        func(*cell)
	// exempt returns the reason why a cell cannot apply, or "". It may be nil.
	exempt func(*cell) string
}

func rules() []rule {
	byID, byContent := queue.Spec{Deduplicate: "id"}, queue.Spec{Deduplicate: "content"}
	byID.Window, byContent.Window = time.Hour, time.Hour
	return []rule{
		{name: "delay", covers: "send--delay " + delayHeader, play: delay, exempt: spentInSource},
		{name: "deliver-at", covers: "send--at " + atHeader, play: deliverAt, exempt: spentInSource},
		{name: "queue-delay", covers: "queue.delay.ms", spec: config("queue.delay.ms", "3600000"), play: queueDelay},
		{name: "priority-named", covers: "send--priority " + priorityHeader, play: priority("low", "normal", "high")},
		{
			name: "priority-numeric", covers: "create--max-priority " + maxPriority,
			spec: config(maxPriority, "9"), play: priority("2", "5", "7"),
		},
		{name: "queue-ttl", covers: "create--ttl", spec: queue.Spec{TTL: moment}, deadLetters: true, play: queueTTL},
		{
			name: "message-ttl", covers: "send--ttl " + ttlHeader,
			deadLetters: true, play: messageTTL, exempt: spentInSource,
		},
		{name: "id-keyed", covers: "send--deduplication-id " + idHeader, spec: byID, play: sameID(mainKey)},
		{name: "id-keyless", spec: byID, play: sameID(""), exempt: ownPartitioner},
		{
			name: "content-keyed", covers: "create--deduplicate queue.deduplication",
			spec: byContent, play: sameContent(mainKey),
		},
		{name: "content-keyless", spec: byContent, play: sameContent(""), exempt: ownPartitioner},
		{
			name: "window", covers: "create--window queue.deduplication.window.ms",
			spec: queue.Spec{Deduplicate: "id", Window: time.Second}, play: window,
		},
		{
			name: "unique-keyed", covers: "create--unique queue.deduplication.until",
			spec: queue.Spec{Unique: true}, play: unique(mainKey),
		},
		{
			name: "ack-before-publish", spec: queue.Spec{Unique: true}, play: ackBeforePublish,
			exempt: onlyOutBy("amqp", "only AMQP has acks without an answer"),
		},
		{name: "unique-keyless", spec: queue.Spec{Unique: true}, play: unique(""), exempt: ownPartitioner},
		{
			name: "order", covers: "create--ordered send--key share.ordering",
			spec: queue.Spec{Ordered: true}, play: order,
		},
		{
			name: "per-key", covers: "create--per-key share.key.max.in.flight",
			spec: queue.Spec{PerKey: "2"}, play: twoInFlight(mainKey),
		},
		{name: "per-key-keyless", spec: queue.Spec{PerKey: "2"}, play: twoInFlight(""), exempt: ownPartitioner},
		{
			name: "per-key-ids", spec: queue.Spec{PerKey: "2", Deduplicate: "id"},
			play: twoInFlight(""), exempt: ownPartitioner,
		},
		{
			name: "max-in-flight", covers: "create--max-in-flight share.partition.max.record.locks",
			spec: queue.Spec{MaxInFlight: 2}, play: twoInFlight(mainKey),
		},
		{name: "recipient", covers: queueing.RecipientHeader, play: recipient, exempt: reservedInSQS},
		{name: "rate", covers: "create--rate share.key.rate", spec: queue.Spec{Rate: "1/1h"}, play: rate},
		{name: "fair", covers: "create--fair share.fair", spec: queue.Spec{Fair: true}, play: fair},
		{
			name: "filter", covers: "create--filter send--header share.filter",
			spec: queue.Spec{Filter: `{"colour": ["red"], "$key": [{"prefix": "main"}]}`}, play: filter,
		},
		{name: "policy-ttl", policy: fields{"message-ttl": moment.Milliseconds()}, deadLetters: true, play: queueTTL},
		{name: "policy-length", policy: fields{"max-length": int64(2)}, deadLetters: true, play: dropHead},
		length("drop-head", "messages", dropHead),
		length("reject-publish", "messages", rejectPublish(false)),
		length("reject-publish-dlx", "messages", rejectPublish(true)),
		length("reject-publish", "bytes", rejectPublish(false)),
		{
			name: "max-deliveries", covers: "create--max-deliveries share.delivery.count.limit",
			spec: queue.Spec{MaxDeliveries: 2}, deadLetters: true, play: maxDeliveries,
		},
		{
			name: "reject", covers: "create--dead-letters errors.deadletterqueue.topic.name",
			deadLetters: true, play: reject, exempt: notOutBy("sqs", "SQS has no action that rejects a message"),
		},
		{
			name: "visibility", covers: "create--visibility share.record.lock.duration.ms",
			spec: queue.Spec{Visibility: time.Second, MaxDeliveries: 1000}, play: visibility,
			exempt: notOutBy("amqp", "an AMQP consumer holds a message while its channel lives"),
		},
		{name: "pause", covers: "share.paused", play: pause},
		{name: "invalid-header", covers: "queue.invalid.headers", play: invalidHeader, exempt: refusedInSource},
	}
}

// moment is a delay or a TTL whose end a rule waits for.
const moment = 300 * time.Millisecond

func config(name, value string) queue.Spec { return queue.Spec{Configs: texts{name: value}} }

// length returns a rule for a queue with space for two messages of one byte.
func length(overflow, unit string, play func(*cell)) rule {
	return rule{
		name: overflow + "-" + unit, deadLetters: true, play: play,
		covers: "create--overflow queue.overflow create--max-" + unit + " queue.max." + unit,
		spec:   queue.Spec{Configs: texts{"queue.max." + unit: "2", "queue.overflow": overflow}},
	}
}

func spentInSource(c *cell) string {
	if c.in.kind == redrive || c.in.kind == deadLetter {
		return "a message's own delay and TTL end in its first queue"
	}
	return ""
}

func refusedInSource(c *cell) string {
	if c.in.kind == redrive || c.in.kind == deadLetter {
		return "the first queue refuses an invalid header, so no dead letter has one"
	}
	return ""
}

func ownPartitioner(c *cell) string {
	if c.in.kind == producer && c.partitions > 1 {
		return "a Kafka producer chooses the partition of a keyless record itself"
	}
	return ""
}

func notOutBy(way, reason string) func(*cell) string {
	return func(c *cell) string { return texts{way: reason}[c.out.name] }
}

func onlyOutBy(way, reason string) func(*cell) string {
	return func(c *cell) string {
		if c.out.name != way {
			return reason
		}
		return ""
	}
}

func delay(c *cell) {
	start := time.Now()
	c.send(keyed("later").with(delayHeader, "3600000"), keyed("soon").with(delayHeader, "300"))
	c.wantCounts(counts{waiting: 1, delayed: 1})
	c.wantElapsed(start, moment)
	c.take("soon")
}

func deliverAt(c *cell) {
	c.send(keyed("later").with(atHeader, time.Now().Add(48*time.Hour).UTC().Format(time.RFC3339)))
	c.reference(keyed("now"))
	c.take("now")
	c.wantCounts(counts{inFlight: 1, delayed: 1})
}

func queueDelay(c *cell) {
	c.send(keyed("later"))
	c.reference(keyed("now").with(delayHeader, "0"))
	c.take("now")
	c.wantCounts(counts{inFlight: 1, delayed: 1})
}

// priority puts the way's messages between two others, so that a lost priority changes the order.
func priority(low, middle, high string) func(*cell) {
	return func(c *cell) {
		c.reference(keyed("before").with(priorityHeader, middle))
		c.send(keyed("low").with(priorityHeader, low), keyed("high").with(priorityHeader, high))
		c.reference(keyed("after").with(priorityHeader, middle))
		c.wantPlaced()
		c.takeInOrder("high", "before", "after", "low")
	}
}

func queueTTL(c *cell) {
	c.send(keyed("a"))
	c.wantDead("a")
	c.take()
	c.wantCounts(counts{})
}

func messageTTL(c *cell) {
	c.send(keyed("long").with(ttlHeader, "3600000"), keyed("short").with(ttlHeader, "300"))
	c.wantDead("short")
	c.take("long")
	c.wantCounts(counts{inFlight: 1})
}

func identified(key, value, id string) message {
	return message{key: key, value: value}.with(idHeader, id)
}

// deduplicated says whether the cell's queue drops a duplicate from its way in.
func (c *cell) deduplicated() bool {
	return c.in.kind == sender || c.in.kind == producer || c.in.kind == redrive && c.rule.spec.Unique
}

// takeDeduplicated takes the originals, and the duplicates if the way in is not deduplicated.
func (c *cell) takeDeduplicated(originals []string, duplicates ...string) {
	c.Helper()
	if !c.deduplicated() {
		originals = append(originals, duplicates...)
	}
	c.takeAll(originals...)
}

// sameID sends a duplicate in each direction: after the reference, and before it.
func sameID(key string) func(*cell) {
	return func(c *cell) {
		c.reference(identified(key, "a", "first"))
		c.send(identified(key, "a-again", "first"), identified(key, "b", "second"))
		if c.deduplicated() {
			c.reference(identified(key, "b-again", "second"))
		}
		c.takeDeduplicated([]string{"a", "b"}, "a-again")
	}
}

func sameContent(key string) func(*cell) {
	return func(c *cell) {
		a, b := message{key: key, value: "a"}, message{key: key, value: "b"}
		c.reference(a, b)
		c.send(a, b, message{key: key, value: "new"})
		c.takeDeduplicated([]string{"a", "b", "new"}, "a", "b")
	}
}

func window(c *cell) {
	c.reference(identified(mainKey, "a", "first"))
	c.sleep(2 * c.rule.spec.Window)
	c.send(identified(mainKey, "a-again", "first"))
	c.takeAll("a", "a-again")
}

// unique repeats the id of a finished message, and the id of a waiting one.
func unique(key string) func(*cell) {
	return func(c *cell) {
		c.reference(identified(key, "done", "first"))
		c.settle(queue.Accept, c.take("done"))
		c.wantCounts(counts{})
		c.reference(identified(key, "b", "second"))
		c.send(identified(key, "a", "first"), identified(key, "b-again", "second"))
		c.takeDeduplicated([]string{"a", "b"}, "b-again")
	}
}

// ackBeforePublish repeats the id of a message on the channel that has just acknowledged it.
func ackBeforePublish(c *cell) {
	c.send(identified(mainKey, "a", "first"))
	conn := c.amqp()
	conn.Do(&amqp.BasicConsume{Queue: c.name})
	for tag := range uint64(3) {
		_, err := conn.Delivery()
		must(c, err)
		conn.Send(1, &amqp.BasicAck{Tag: tag + 1})
		must(c, publish(conn, c.name, []message{identified(mainKey, "a", "first")}))
	}
	c.wantCounts(counts{inFlight: 1})
}

func order(c *cell) {
	c.reference(keyed("a"))
	c.send(keyed("b"), message{key: otherKey, value: "other"})
	c.reference(keyed("c"))
	c.wantPlaced()
	c.settle(queue.Accept, c.take("a", "other"))
	c.take("b")
	c.wantCounts(counts{waiting: 1, inFlight: 1})
}

// twoInFlight plays a limit of two. The messages have ids if the queue deduplicates.
func twoInFlight(key string) func(*cell) {
	return func(c *cell) {
		m := func(value string) message {
			if c.rule.spec.Deduplicate != "" {
				return identified(key, value, value)
			}
			return message{key: key, value: value}
		}
		c.reference(m("a"), m("b"))
		c.send(m("c"), m("d"))
		c.wantPlaced()
		held := c.take("a", "b")
		c.wantCounts(counts{waiting: 2, inFlight: 2})
		c.settle(queue.Accept, held)
		c.take("c", "d")
	}
}

func rate(c *cell) {
	c.reference(keyed("a"))
	c.send(keyed("b"))
	c.wantPlaced()
	c.settle(queue.Accept, c.take("a"))
	c.wantCounts(counts{waiting: 1})
	c.reference(message{key: otherKey, value: "sentinel"})
	c.take("sentinel")
}

func fair(c *cell) {
	c.reference(keyed("noisy"), keyed("noisy"), keyed("noisy"))
	c.send(keyed("noisy"), message{key: otherKey, value: "quiet"})
	c.wantPlaced()
	c.takeInOrder("noisy", "quiet")
}

func filter(c *cell) {
	c.send(keyed("blue").with("colour", "blue"), keyed("red").with("colour", "red"))
	c.take("red")
	c.wantCounts(counts{inFlight: 1})
}

func recipient(c *cell) {
	other := c.name + "-other"
	must(c, c.queues.Subscribe(c.Context(), other, c.name))
	to := func(value, group string) message {
		return keyed(value).with(queueing.RecipientHeader, queueing.Recipient(c.name, group))
	}
	c.send(to("theirs", other), to("ours", c.name))
	c.take("ours")
	c.wantCounts(counts{inFlight: 1})
}

func reservedInSQS(c *cell) string {
	if c.in.name == "sqs" {
		return "SQS reserves this attribute"
	}
	return ""
}

func dropHead(c *cell) {
	c.reference(keyed("r"), keyed("a"))
	if c.in.kind == redrive {
		c.sendRefused(c.in.full, keyed("b"))
		c.takeAll("r", "a")
		c.wantDead()
		return
	}
	c.send(keyed("b"))
	c.wantPlaced()
	c.wantDead("r")
	c.wantCounts(counts{waiting: 2})
	c.takeAll("a", "b")
}

// rejectPublish sends two messages to a queue with space for one.
func rejectPublish(deadLetterRefused bool) func(*cell) {
	return func(c *cell) {
		c.reference(keyed("r"))
		if c.in.kind == tick || c.in.kind == deadLetter {
			c.send(keyed("a"), keyed("b"))
			c.wantPlaced()
			c.takeAll("r", "a", "b")
			c.wantDead()
			return
		}
		stored, dead := []string{"r", "a"}, []string{"b"}
		if c.in.kind == producer {
			stored, dead = []string{"r"}, []string{"a", "b"}
		}
		if !deadLetterRefused || c.in.kind == redrive {
			dead = nil
		}
		c.sendRefused(c.in.full, keyed("a"), keyed("b"))
		c.takeAll(stored...)
		// The leader writes these dead letters before it answers.
		must(c, compare("the dead letters are", c.values(c.name+queue.DeadLetterSuffix), dead))
	}
}

func maxDeliveries(c *cell) {
	c.send(keyed("a"))
	c.settle(queue.Release, c.take("a"))
	c.settle(queue.Release, c.take("a"))
	c.wantDead("a")
	c.wantCounts(counts{})
}

// reject also redrives the dead letter to its own queue.
func reject(c *cell) {
	c.send(keyed("a"))
	c.settle(queue.Reject, c.take("a"))
	c.wantDead("a")
	c.wantCounts(counts{})
	_, err := c.queues.Redrive(c.Context(), c.name, queue.RedriveOptions{})
	must(c, err)
	c.takeAll("a")
	c.wantDead()
}

func visibility(c *cell) {
	c.send(keyed("a"))
	start := time.Now()
	c.takeInOrder("a")
	c.wantCounts(counts{waiting: 1})
	c.wantElapsed(start, c.rule.spec.Visibility)
	c.takeInOrder("a")
}

func pause(c *cell) {
	_, err := c.queues.Pause(c.Context(), c.name, "")
	must(c, err)
	c.send(keyed("a"))
	c.take()
	c.wantCounts(counts{waiting: 1})
	_, err = c.queues.Resume(c.Context(), c.name, "")
	must(c, err)
	c.takeAll("a")
}

func invalidHeader(c *cell) {
	c.sendRefused(c.in.invalid, message{key: mainKey, value: "a", raw: true}.with(delayHeader, "5s"))
	c.reference(keyed("sentinel"))
	c.takeAll("sentinel")
}
