package amqpscript

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
)

const (
	frameMethod    = 1
	frameHeader    = 2
	frameBody      = 3
	frameHeartbeat = 8
	frameEnd       = 0xce
	frameOverhead  = 8

	protocolHeader = "AMQP\x00\x00\x09\x01"
)

func (e *encoder) frame(kind, channel uint64, payload func()) {
	e.uint(1, kind)
	e.uint(2, channel)
	e.sized(payload)
	e.uint(1, frameEnd)
}

// command writes a method, and the content of a basic.publish.
func (e *encoder) command(channel, frameMax uint64, words []string) {
	m, ok := methodNamed(words[0])
	if !ok {
		e.check(fmt.Errorf("unknown method %q", words[0]))
	}
	f := parseFields(words[1:])
	e.frame(frameMethod, channel, func() { e.method(m, f) })
	if m.name == "basic.publish" {
		text, _ := f.take("body")
		size, _ := f.take("split")
		body := []byte(e.unquote(text))
		e.frame(frameHeader, channel, func() { e.contentHeader(len(body), f) })
		for part := range slices.Chunk(body, int(cmp.Or(e.integer(size), frameMax-frameOverhead))) {
			e.frame(frameBody, channel, func() { e.out = append(e.out, part...) })
		}
	}
	for name := range f {
		e.check(fmt.Errorf("%s has no field %q", m.name, name))
	}
}

// A reader reads a broker's frames. Its error is io.EOF if the socket ends between commands.
type reader struct {
	in       *bufio.Reader
	frameMax uint64
}

func (r reader) frame() (kind, channel uint64, payload *decoder, err error) {
	head := decoder{in: make([]byte, frameOverhead-1)}
	if _, err := io.ReadFull(r.in, head.in); err != nil {
		return 0, 0, nil, fmt.Errorf("read a frame: %w", err)
	}
	kind, channel, size := head.uint(1), head.uint(2), head.uint(4)
	if size+frameOverhead > r.frameMax {
		return 0, 0, nil, fmt.Errorf("a frame of %d bytes exceeds frame-max %d", size+frameOverhead, r.frameMax)
	}
	rest := make([]byte, size+1)
	if _, err := io.ReadFull(r.in, rest); err != nil || rest[size] != frameEnd {
		return 0, 0, nil, fmt.Errorf("a frame of %d bytes has no end marker", size)
	}
	return kind, channel, &decoder{in: rest[:size]}, nil
}

// command reads a method with its content, a heartbeat or a protocol header.
func (r reader) command() (channel uint64, words []string, err error) {
	switch start, _ := r.in.Peek(len(protocolHeader)); {
	case len(start) == 0:
		return 0, nil, io.EOF
	case start[0] == protocolHeader[0]:
		words = []string{"raw", quote(start)}
		_, err = r.in.Discard(len(start))
		return 0, words, err
	}
	kind, channel, d, err := r.frame()
	if err != nil || kind == frameHeartbeat {
		return channel, []string{"heartbeat"}, err
	}
	if words = d.method(); kind != frameMethod || !d.complete() {
		return 0, nil, fmt.Errorf("a frame of type %d is no valid method: %v", kind, words)
	}
	if slices.Contains([]string{"basic.deliver", "basic.get-ok", "basic.return"}, words[0]) {
		content, err := r.content(channel)
		return channel, append(words, content...), err
	}
	return channel, words, nil
}

// content reads properties and a body. RabbitMQ puts no other frames between them.
func (r reader) content(channel uint64) ([]string, error) {
	kind, on, d, err := r.frame()
	if err != nil {
		return nil, err
	}
	size, words := d.contentHeader()
	if kind != frameHeader || on != channel || !d.complete() {
		return nil, fmt.Errorf("a frame of type %d on channel %d is no valid content header", kind, on)
	}
	var body []byte
	for uint64(len(body)) < size {
		if kind, on, d, err = r.frame(); err != nil {
			return nil, err
		}
		if body = append(body, d.in...); kind != frameBody || on != channel || uint64(len(body)) > size {
			return nil, fmt.Errorf("a frame of type %d on channel %d is no part of the body", kind, on)
		}
	}
	return append(words, "body="+quote(body)), nil
}
