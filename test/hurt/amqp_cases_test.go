//go:build hurt

package hurt

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

var amqpCases = []struct {
	name, flags string
	harm        func(*user)
}{
	{"bad frames and deep tables", "", sendBadFrames},
	{"too many of everything", "--limits-percent 1 --max-replicas 60", declareTooMuch},
	{"unfinished bodies", "", beginBodies},
	{"endless transaction", "", neverCommit},
	{"consumers that never read", "", neverRead},
	{"wide fan-out", "", fanOut},
	{"patterns", "", bindPatterns},
	{"many keys and exchanges", "", multiplyKeys},
}

func (u *user) wantRefusal(err error, code amqp.Code, text string) {
	u.t.Helper()
	if amqpclient.Code(err) != code || !strings.Contains(err.Error(), text) {
		u.t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func amqpFrame(kind amqp.FrameType, channel uint16, payload string) []byte {
	b := binary.BigEndian.AppendUint16([]byte{byte(kind)}, channel)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(payload))), payload+"\xCE"...)
}

// announce returns the frames that begin a message of some size.
func announce(channel uint16, size uint64) []byte {
	header := "\x00\x3c\x00\x00" + string(binary.BigEndian.AppendUint64(nil, size)) + "\x00\x00"
	publish := amqp.AppendMethod(nil, channel, &amqp.BasicPublish{Key: "a-jobs"})
	return append(publish, amqpFrame(amqp.FrameHeader, channel, header)...)
}

func sendBadFrames(u *user) {
	var deep amqp.Table
	for range 20_000 {
		deep = amqp.Table{{Value: deep}}
	}
	wide := &amqp.QueueDeclare{Queue: "a-jobs", Arguments: make(amqp.Table, 60_000)}
	for _, bad := range []struct {
		frames []byte
		code   amqp.Code
		text   string
	}{
		{amqpFrame(9, 1, ""), amqp.FrameError, "unknown type"},
		{[]byte("\x01\x00\x01\xff\xff\xff\xff"), amqp.FrameError, "exceeds the limit"},
		{[]byte("\x08\x00\x00\x00\x00\x00\x00\x00"), amqp.FrameError, "ends with"},
		{amqpFrame(amqp.FrameMethod, 1, "\x00\x32\x00\x0a\x00\x00\x00\x00\xff\xff\xff\xff"), amqp.FrameError, "middle"},
		{amqpFrame(amqp.FrameBody, 1, "x"), amqp.UnexpectedFrame, "expected method"},
		{announce(7, 1), amqp.ChannelError, "channel.open"},
		{announce(1, 1<<64-1), amqp.PreconditionFailed, "message size"},
		{append(announce(1, 1), amqpFrame(amqp.FrameBody, 1, "xx")...), amqp.FrameError, "longer"},
		{amqp.AppendMethod(nil, 1, &amqp.QueueDeclare{Arguments: deep}), amqp.FrameError, "nested"},
		{amqpclient.Message{Headers: deep}.Frames(1), amqp.FrameError, "nested"},
		{amqp.AppendMethod(nil, 1, wide), amqp.PreconditionFailed, "arguments"},
	} {
		c := u.connect()
		c.Write(bad.frames)
		_, err := c.Reply()
		u.wantRefusal(err, bad.code, bad.text)
	}
}

func declareTooMuch(u *user) {
	u.wantRefusal(onChannels(u.connect(), 2047, openChannel), amqp.NotAllowed, "channel_max")
	repeat := func(method func(i int) amqp.Method) (err error) {
		for c, i := u.connect(), 0; err == nil && i < 10_000; i++ {
			_, err = c.Call(method(i))
		}
		return err
	}
	u.connect().Do(&amqp.ExchangeDeclare{Exchange: "a-events", Type: routing.Topic})
	u.wantRefusal(repeat(func(i int) amqp.Method { return &amqp.QueueDeclare{Queue: u.own(i)} }),
		amqp.PreconditionFailed, bounds.Replicas.String())
	for range 3 { // without these channels, consumers would first reach the limit of the cluster
		u.must(onChannels(u.connect(), 1000, openChannel))
	}
	u.wantRefusal(repeat(func(int) amqp.Method { return &amqp.BasicConsume{Queue: "a-0"} }),
		amqp.ResourceError, bounds.AMQPChannels.String())
	u.wantRefusal(repeat(func(i int) amqp.Method {
		b := amqpclient.Bind("a-events", "a-0", fmt.Sprint(i))
		b.Arguments = amqp.Table{}.With("note", long)
		return b
	}), amqp.PreconditionFailed, bounds.Routing.String())
}

// beginBodies announces more bytes than the node's address space, on one connection and on many.
func beginBodies(u *user) {
	const bodies = 300
	c := u.connect()
	u.must(onChannels(c, bodies, openChannel))
	for i := range uint16(bodies) {
		c.Write(announce(2+i, routing.MaxMessageBytes))
	}
	_, err := c.Reply()
	u.wantRefusal(err, amqp.ResourceError, "unfinished messages")
	for range bodies {
		u.connect().Write(append(announce(1, routing.MaxMessageBytes), amqpFrame(amqp.FrameBody, 1, long)...))
	}
}

func neverCommit(u *user) {
	for size, count := range map[int]int{0: 200_000, 1 << 20: 70} {
		c := u.connect()
		_, err := c.CallOn(2, &amqp.ChannelOpen{}, &amqp.QueueDeclare{Queue: "a-jobs"}, &amqp.TxSelect{})
		u.must(err)
		c.Write(bytes.Repeat(amqpclient.Message{Key: "a-jobs", Body: strings.Repeat("x", size)}.Frames(2), count))
		_, err = c.Reply()
		u.wantRefusal(err, amqp.ResourceError, "transactions")
	}
	if stored := u.connect().Drain("a-jobs"); len(stored) > 0 {
		u.t.Errorf("%d messages are stored without a commit", len(stored))
	}
}

// neverRead lets consumers ask for more than the node buffers.
func neverRead(u *user) {
	c := u.connect()
	c.Do(&amqp.QueueDeclare{Queue: "a-jobs"})
	for range 20 {
		u.must(c.Publish(amqpclient.Message{Key: "a-jobs", Body: strings.Repeat("x", 8<<20)}))
	}
	consume := amqp.AppendMethod(nil, 1, &amqp.BasicConsume{Queue: "a-jobs"})
	for range 30 {
		u.connect().Write(bytes.Repeat(consume, 10))
	}
	time.Sleep(time.Second) // the deliveries pile up, and no frame tells when
}

// fanOut sends one large message to many queues. Then their consumers all fetch at once.
func fanOut(u *user) {
	const queues = 32
	c := u.connect()
	c.Do(&amqp.ExchangeDeclare{Exchange: "a-all", Type: routing.Fanout})
	for i := range queues {
		c.Do(&amqp.QueueDeclare{Queue: u.own(i)}, amqpclient.Bind("a-all", u.own(i), ""))
	}
	u.must(c.Publish(amqpclient.Message{Exchange: "a-all", Body: strings.Repeat("x", 4<<20)}))
	u.must(onChannels(c, queues, openChannel))
	u.must(onChannels(c, queues, func(i int) amqp.Method { return &amqp.BasicConsume{Queue: u.own(i)} }))
	for range queues {
		_, err := c.Delivery()
		u.must(err)
	}
}

// bindPatterns binds patterns on which a matcher that backtracks would never end.
func bindPatterns(u *user) {
	c := u.connect()
	c.Do(&amqp.ExchangeDeclare{Exchange: "a-events", Type: routing.Topic}, &amqp.QueueDeclare{Queue: "a-jobs"})
	for _, words := range []string{"#.#.", "#.x.", "#.*."} {
		c.Do(amqpclient.Bind("a-events", "a-jobs", strings.Repeat(words, 63)+"y"))
	}
	m := amqpclient.Message{Exchange: "a-events", Key: strings.Repeat("x.", 127) + "z"}
	u.wantRefusal(c.Publish(m), amqp.NoRoute, "")
	var keys []any
	for _, key := range numbered(400, strings.Repeat("x.", 125)+"%d") {
		keys = append(keys, key)
	}
	m.Headers = amqp.Table{}.With("CC", keys)
	u.wantRefusal(c.Publish(m), amqp.PreconditionFailed, "steps")
}

// multiplyKeys passes a message with many keys through many exchanges. Each of them takes every key
// for the name of a queue.
func multiplyKeys(u *user) {
	const exchanges = 1000
	c, open := u.connect(), amqp.Table{}.With(routing.ArgAlternate, "")
	c.Do(&amqp.ExchangeDeclare{Exchange: "a-all", Type: routing.Fanout})
	u.must(onChannels(c, exchanges, openChannel))
	u.must(onChannels(c, exchanges, func(i int) amqp.Method {
		return &amqp.ExchangeDeclare{Exchange: u.own(i), Type: routing.Direct, Arguments: open}
	}))
	u.must(onChannels(c, exchanges, func(i int) amqp.Method {
		return &amqp.ExchangeBind{Bind: amqp.Bind{Source: "a-all", Destination: u.own(i)}}
	}))
	keys := amqp.Table{}.With("CC", slices.Repeat([]any{"x"}, 20_000))
	u.wantRefusal(c.Publish(amqpclient.Message{Exchange: "a-all", Headers: keys}), amqp.PreconditionFailed, "")
}
