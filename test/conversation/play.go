// Package conversation sends a fixed series of requests to a broker. testdata has the answers of
// Apache Kafka, so that balsa's can be compared with them field by field.
//
// To record Kafka's answers again, run a single node of Apache Kafka with an empty data directory.
// Then run
//
//	go test -tags e2e ./test/conversation -run TestConversation/fetch -record 127.0.0.1:9092
//
// "administration" needs a node without topics, and "groups" one without groups. "security" needs
// the settings authorizer.class.name of the StandardAuthorizer and super.users=User:ANONYMOUS.
// So that no answer depends on the clock, set log.initial.task.delay.ms=3600000 for those with
// records, and group.consumer.assignment.interval.ms=0 for "consumer-groups". All have
// auto.create.topics.enable=false and group.initial.rebalance.delay.ms=0.
package conversation

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"sort"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerTime is how long a broker may take for one answer.
const answerTime = 20 * time.Second

// Exchange is one request of the conversation, with its response.
type Exchange struct {
	Name      string
	Request   kmsg.Request
	Version   int16
	Reconnect bool                // use a new connection
	Fill      func()              // completes the request right before it is sent; may be nil
	Keep      func(kmsg.Response) // receives the answer; may be nil
	Setup     bool                // prepares later exchanges; its answer is not compared
	// Again returns true if the answer is not final yet and the exchange has to be repeated.
	// Brokers finish some operations only after their answer. May be nil.
	Again func(kmsg.Response) bool
}

// closed stands for the answer of a broker that closed the connection instead.
const closed = "connection closed\n"

// Play sends the exchanges to the broker at address, with a pause after each answer. It returns the
// answers as text, in order, without those of setup exchanges. Kafka needs the pause, because it
// answers before a change is visible everywhere.
func Play(address string, exchanges []Exchange, pause time.Duration) ([]string, error) {
	var c *connection
	defer func() { c.close() }()
	answers := make([]string, 0, len(exchanges))
	for _, t := range exchanges {
		if c == nil || t.Reconnect {
			c.close()
			var err error
			if c, err = connect(address); err != nil {
				return nil, fmt.Errorf("connect for %s: %w", t.Name, err)
			}
		}
		text, err := c.ask(t)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.Name, err)
		}
		if text == closed {
			c.close()
			c = nil
		}
		if !t.Setup {
			answers = append(answers, text)
		}
		time.Sleep(pause)
	}
	return answers, nil
}

// connection is one connection to a broker; nil is none.
type connection struct {
	net.Conn
	correlation int32
}

func connect(address string) (*connection, error) {
	nc, err := net.DialTimeout("tcp", address, answerTime)
	if err != nil {
		return nil, err
	}
	return &connection{Conn: nc}, nil
}

func (c *connection) close() {
	if c != nil {
		_ = c.Close()
	}
}

// ask sends one request and renders the answer.
func (c *connection) ask(t Exchange) (string, error) {
	if t.Fill != nil {
		t.Fill()
	}
	resp, err := c.response(t)
	for deadline := time.Now().Add(answerTime); err == nil && t.Again != nil && t.Again(resp) && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
		resp, err = c.response(t)
	}
	switch {
	case errors.Is(err, errClosed):
		return closed, nil
	case err != nil:
		return "", err
	}
	if t.Keep != nil {
		t.Keep(resp)
	}
	return render(resp)
}

var errClosed = errors.New("connection closed")

// response sends one request and returns the answer. The answer has to be canonical: it must encode
// to the same bytes again. So a comparison of the fields is a comparison of the bytes.
func (c *connection) response(t Exchange) (kmsg.Response, error) {
	c.correlation++
	t.Request.SetVersion(t.Version)
	if err := c.SetDeadline(time.Now().Add(answerTime)); err != nil {
		return nil, err
	}
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("conversation")).AppendRequest(nil, t.Request, c.correlation)
	if _, err := c.Write(frame); err != nil {
		return nil, err
	}
	raw, err := readFrame(c)
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET):
		return nil, errClosed
	case err != nil:
		return nil, err
	}
	if got := int32(binary.BigEndian.Uint32(raw)); got != c.correlation {
		return nil, fmt.Errorf("answer to request %d, want %d", got, c.correlation)
	}
	body := raw[4:]
	resp := t.Request.ResponseKind()
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		body = body[1:]
	}
	if resp.Key() == int16(kmsg.ApiVersions) && binary.BigEndian.Uint16(body) == 35 {
		resp.SetVersion(0) // the answer to a version that is not served
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode: %w", err)
	}
	if again := resp.AppendTo(nil); !bytes.Equal(again, body) {
		return nil, fmt.Errorf("the answer is not canonical:\n%x\n%x", body, again)
	}
	return resp, nil
}

// render returns a response as JSON, with a line for each element of an array and no commas between
// them. Arrays are sorted, because most of Kafka's have the order of a hash map.
func render(resp kmsg.Response) (string, error) {
	if err := sortArrays(reflect.ValueOf(resp).Elem()); err != nil {
		return "", err
	}
	text, err := json.Marshal(resp)
	if err != nil {
		return "", err
	}
	lines := strings.NewReplacer(`,"UnknownTags":{}`, "", "},{", "}\n {", "[{", "[\n {", "}]", "}\n]").Replace(string(text))
	return showBatches(lines) + "\n", nil
}

// sortArrays sorts arrays of structs, the inner ones first.
func sortArrays(v reflect.Value) error {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return sortArrays(v.Elem())
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			if err := sortArrays(field); err != nil {
				return err
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Struct {
			return nil
		}
		keys := make([]string, v.Len())
		for i := range keys {
			if err := sortArrays(v.Index(i)); err != nil {
				return err
			}
			text, err := json.Marshal(v.Index(i).Interface())
			if err != nil {
				return err
			}
			keys[i] = string(text)
		}
		sort.Sort(byKey{keys, reflect.Swapper(v.Interface())})
	default: // nothing inside
	}
	return nil
}

// byKey sorts a list by keys that are stored in another one.
type byKey struct {
	keys []string
	swap func(i, j int)
}

func (b byKey) Len() int           { return len(b.keys) }
func (b byKey) Less(i, j int) bool { return b.keys[i] < b.keys[j] }
func (b byKey) Swap(i, j int) {
	b.keys[i], b.keys[j] = b.keys[j], b.keys[i]
	b.swap(i, j)
}

// readFrame reads a response and returns it without its length field.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < 4 || n > 64<<20 {
		return nil, fmt.Errorf("an answer of %d bytes", n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}
