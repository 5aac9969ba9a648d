package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
)

// sqsClient is one connection of a client of Amazon SQS. It shares the machine with the servers
// that are measured, so it does as little as it can: requests are prepared, and of an answer it
// reads only the status and the length. Not safe for concurrent use.
type sqsClient struct {
	conn net.Conn
	in   []byte // has room for the largest answer
	out  []byte // the headers of the requests, up to the length
	head int    // of out: where the name of the action begins
}

// maxAnswer is the size of the largest answer: a message with its attributes.
const maxAnswer = 4 << 10

func dialSQS(ctx context.Context, address string) (*sqsClient, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	// When the time is over, reads fail at once.
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	out := []byte("POST / HTTP/1.1\r\nHost: " + address + "\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.")
	return &sqsClient{conn: conn, in: make([]byte, maxAnswer), out: out, head: len(out)}, nil
}

// ask sends an action with its parameters in JSON, and returns the answer. It is valid until the
// next call.
func (c *sqsClient) ask(action string, parameters ...string) ([]byte, error) {
	length := 0
	for _, p := range parameters {
		length += len(p)
	}
	c.out = append(append(c.out[:c.head], action...), "\r\nContent-Length: "...)
	c.out = append(strconv.AppendInt(c.out, int64(length), 10), "\r\n\r\n"...)
	for _, p := range parameters {
		c.out = append(c.out, p...)
	}
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	answer, err := c.read()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return answer, nil
}

// read returns the body of an answer.
func (c *sqsClient) read() ([]byte, error) {
	headers, end := 0, len(c.in)
	for n := 0; n < end; {
		more, err := c.conn.Read(c.in[n:])
		if err != nil {
			return nil, err
		}
		n += more
		if headers == 0 {
			if headers = bytes.Index(c.in[:n], []byte("\r\n\r\n")) + 4; headers < 4 {
				headers = 0
				continue
			}
			length, err := contentLength(c.in[:headers])
			if err != nil {
				return nil, err
			}
			end = headers + length
		}
	}
	if end > len(c.in) {
		return nil, fmt.Errorf("%w: an answer has %d bytes", io.ErrShortBuffer, end)
	}
	if status := string(c.in[len("HTTP/1.1 "):][:3]); status != "200" {
		return nil, errors.New(status + ": " + string(c.in[headers:end]))
	}
	return c.in[headers:end], nil
}

// contentLength finds the length of the body in the headers of an answer.
func contentLength(headers []byte) (int, error) {
	const name = "\r\nContent-Length: "
	_, value, ok := bytes.Cut(headers, []byte(name))
	digits, _, _ := bytes.Cut(value, []byte("\r\n"))
	if !ok {
		return 0, fmt.Errorf("an answer has no Content-Length: %q", headers)
	}
	return strconv.Atoi(string(digits))
}

// member returns the text of the first member with this name in an answer, or "". The texts that
// the benchmark needs have no escapes.
func member(answer []byte, name string) string {
	_, rest, _ := bytes.Cut(answer, []byte(`"`+name+`":"`))
	text, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(text)
}

// createQueue creates a queue at a peer, and returns its URL. members are further parts of the
// request, in JSON.
func createQueue(ctx context.Context, p *peer, name string, members ...string) (string, error) {
	c, err := dialSQS(ctx, p.sqs[0])
	if err != nil {
		return "", err
	}
	defer c.conn.Close()
	answer, err := c.ask("CreateQueue", "{", strings.Join(append([]string{`"QueueName":"` + name + `"`}, members...), ","), "}")
	if err != nil {
		return "", err
	}
	return member(answer, "QueueUrl"), nil
}
