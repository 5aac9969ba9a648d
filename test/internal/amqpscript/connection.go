package amqpscript

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	defaultFrameMax = 131072
	defaultClient   = "{capabilities:{authentication_failure_close:true,basic.nack:true,connection.blocked:true," +
		"consumer_cancel_notify:true,publisher_confirms:true}}"
)

// A connection is a socket and the state of its channels. Only the player's goroutine changes it.
type connection struct {
	name     string
	socket   net.Conn
	frameMax uint64
	manual   bool
	closed   bool
	// channels has the open channels, each with its confirmed delivery tags.
	channels map[uint64]map[int]bool
}

// An answer is a command from the broker, or the end of its socket.
type answer struct {
	conn    *connection
	channel uint64
	words   []string
}

func defaultChannel(verb string) uint64 {
	if strings.HasPrefix(verb, "connection.") || slices.Contains([]string{"eof", "heartbeat", "raw"}, verb) {
		return 0
	}
	return 1
}

func (a answer) String() string {
	text := strings.Join(a.words, " ")
	switch {
	case a.channel != defaultChannel(a.words[0]):
		return fmt.Sprintf("%s%d: %s", a.conn.name, a.channel, text)
	case a.conn.name != "a":
		return a.conn.name + ": " + text
	}
	return text
}

// lane returns a sort key. Only answers with the same key have a fixed order.
func (a answer) lane() string {
	toPublisher := slices.Contains([]string{"basic.ack", "basic.nack", "basic.return", "tx.commit-ok"}, a.words[0])
	return fmt.Sprintf("%s %05d %t", a.conn.name, a.channel, toPublisher)
}

// read passes the broker's answers on, until the socket ends or done is closed.
func (c *connection) read(answers chan<- answer, done <-chan struct{}) {
	r := reader{bufio.NewReader(c.socket), c.frameMax}
	for {
		channel, words, err := r.command()
		if err == io.EOF {
			words = []string{"eof"}
		} else if err != nil {
			words = []string{"malformed:", err.Error()}
		}
		select {
		case answers <- answer{c, channel, words}:
		case <-done:
			return
		}
		if err != nil {
			return
		}
	}
}

// write ignores errors: the broker may close a socket at any time, and read reports that.
func (c *connection) write(b []byte) {
	_ = c.socket.SetWriteDeadline(time.Now().Add(time.Minute))
	_, _ = c.socket.Write(b)
}

func (c *connection) send(channel uint64, words ...string) error {
	var e encoder
	if e.command(channel, c.frameMax, words); e.err == nil {
		c.write(e.out)
	}
	return e.err
}

func (c *connection) close() {
	c.closed = true
	_ = c.socket.Close()
}

// handle reacts to an answer as a client library does, and returns the answers to compare.
func (c *connection) handle(a answer) []answer {
	switch verb := a.words[0]; {
	case c.closed:
		return nil
	case c.manual:
	case verb == "channel.open-ok":
		c.channels[a.channel] = map[int]bool{}
	case verb == "channel.close":
		_ = c.send(a.channel, "channel.close-ok")
		delete(c.channels, a.channel)
	case verb == "channel.close-ok":
		delete(c.channels, a.channel)
	case verb == "connection.close":
		_ = c.send(0, "connection.close-ok")
		c.close()
	case verb == "connection.close-ok" || verb == "eof":
		c.close()
	case (verb == "basic.ack" || verb == "basic.nack") && c.channels[a.channel] != nil:
		return c.singleConfirms(a)
	}
	return []answer{a}
}

// singleConfirms returns one confirm for each message that a confirm covers.
func (c *connection) singleConfirms(a answer) (all []answer) {
	confirmed := c.channels[a.channel]
	last, _ := strconv.Atoi(parseFields(a.words)["tag"])
	multiple := slices.Contains(a.words, "multiple")
	rest := slices.DeleteFunc(a.words[2:], func(word string) bool { return word == "multiple" })
	for tag := min(1, last); tag <= last; tag++ {
		if tag == last || multiple && !confirmed[tag] {
			confirmed[tag] = true
			all = append(all, answer{c, a.channel, append([]string{a.words[0], fmt.Sprint("tag=", tag)}, rest...)})
		}
	}
	return all
}

func (p *player) dial(name string, frameMax uint64) (*connection, error) {
	address := p.Addresses[(p.firstNode+int(name[0]))%len(p.Addresses)]
	socket, err := net.DialTimeout("tcp", address, p.Timeout)
	if err != nil {
		return nil, err
	}
	if old := p.conns[name]; old != nil {
		old.close()
	}
	c := &connection{name: name, socket: socket, frameMax: frameMax, channels: map[uint64]map[int]bool{}}
	p.conns[name] = c
	go c.read(p.answers, p.done)
	return c, nil
}

func (p *player) connect(name string, f fields) (*connection, error) {
	frameMax, err := strconv.ParseUint(cmp.Or(f["frame-max"], fmt.Sprint(defaultFrameMax)), 10, 32)
	if err != nil {
		return nil, err
	}
	c, err := p.dial(name, frameMax)
	if err != nil {
		return nil, err
	}
	c.write([]byte(protocolHeader))
	if err := p.expect(c, 0, "connection.start"); err != nil {
		return nil, err
	}
	err = p.call(c, 0, "connection.tune", "connection.start-ok", "client="+cmp.Or(f["client"], defaultClient),
		"mechanism="+cmp.Or(f["mechanism"], "PLAIN"), "response="+cmp.Or(f["response"], "\x00guest\x00guest"),
		"locale=en_US")
	if err != nil {
		return nil, err
	}
	err = c.send(0, "connection.tune-ok", "channel-max="+cmp.Or(f["channel-max"], "2047"),
		fmt.Sprint("frame-max=", frameMax), "heartbeat="+f["heartbeat"])
	if err != nil {
		return nil, err
	}
	return c, p.call(c, 0, "connection.open-ok", "connection.open", "vhost=/")
}
