package amqp

import (
	"bytes"
	"errors"
	"io"
	"math"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

// The transcripts of test/amqp check the bytes against RabbitMQ, with a codec of their own.

var allValues = []any{
	nil, true, int8(-1), uint8(255), int16(-2), uint16(65535), int32(-3), uint32(math.MaxUint32), int64(math.MinInt64),
	float32(0.5), 0.25,
	Decimal{2, -314},
	Timestamp(1 << 40), "text",
	[]byte{0, 1},
	[]any{},
	Table{{"a", "b"}},
}

func sampleFrames(body []byte) []byte {
	var p Properties
	p.SetHeaders(Table{{"all", allValues}})
	p.Set(Priority, "9")
	p.Set(AppID, "")
	b := AppendMethod(AppendHeartbeat(nil), 7, &BasicPublish{Exchange: "x", Key: "k", Mandatory: true})
	return AppendContent(b, 7, &p, body, MinFrameSize)
}

func TestFramesInAnyPieces(t *testing.T) {
	body := bytes.Repeat([]byte("0123456789"), 20_000)
	for _, split := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
		r := Reader{Source: split(bytes.NewReader(sampleFrames(body))), Limit: MinFrameSize - FrameOverhead}
		var p Properties
		var got []byte
		f, err := r.Next()
		for ; err == nil; f, err = r.Next() {
			if f.Type == FrameBody {
				got = append(got, f.Payload...)
			} else if f.Type == FrameHeader {
				if size, err := DecodeHeader(f.Payload, &p); err != nil || size != uint64(len(body)) {
					t.Fatalf("the header has the size %d: %v", size, err)
				}
			}
		}
		if !errors.Is(err, io.EOF) || !bytes.Equal(got, body) {
			t.Fatalf("read %d of %d bytes: %v", len(got), len(body), err)
		}
		all, _ := p.Headers().Get("all")
		if !reflect.DeepEqual(all, allValues) || p.Get(Priority) != "9" || !p.Has(AppID) || p.Has(UserID) {
			t.Fatalf("the properties are %+v", p)
		}
	}
}

func TestReaderMemory(t *testing.T) {
	r := Reader{Source: strings.NewReader("\x03\x00\x01\x00\x02\x00\x00"), Limit: 1 << 17}
	if _, err := r.Next(); !errors.Is(err, io.EOF) || cap(r.buffer) > idleBuffer {
		t.Errorf("a length alone takes %d bytes: %v", cap(r.buffer), err)
	}
	r = Reader{Source: bytes.NewReader(AppendHeartbeat(sampleFrames(make([]byte, 1<<20)))), Limit: 1 << 17}
	for err := error(nil); err == nil; {
		_, err = r.Next()
	}
	if cap(r.buffer) > idleBuffer {
		t.Errorf("an idle reader keeps %d bytes", cap(r.buffer))
	}
}

func TestDepth(t *testing.T) {
	var table Table
	for depth := 1; depth <= MaxDepth+1; depth++ {
		if _, err := DecodeTable(table.Encode()); (err != nil) != (depth > MaxDepth) {
			t.Fatalf("depth %d: %v", depth, err)
		}
		table = Table{{"", table}}
	}
}

func TestText(t *testing.T) {
	const want = `[null,true,-1,255,-2,65535,-3,4294967295,-9223372036854775808,0.5,0.25,-3.14,1099511627776,` +
		`"text","AAE=",[],{"a":"b"}]`
	if got := string(Text(allValues)); got != want {
		t.Errorf("got %s", got)
	}
	if got := string(Text(math.NaN())); got != `"NaN"` {
		t.Errorf("got %s", got)
	}
}

func TestLongErrorStaysText(t *testing.T) {
	for _, name := range []string{strings.Repeat("ü", 200), "a" + strings.Repeat("ü", 200), "\xff"} {
		if text := Errorf(NotFound, "%s", name).Close(0).Text; len(text) > MaxShortString || !utf8.ValidString(text) {
			t.Errorf("got %q", text)
		}
	}
}

// Each decoded value must stay the same when it is encoded and decoded again.
func FuzzFrames(f *testing.F) {
	f.Add(sampleFrames([]byte("body")))
	for _, row := range methodsByID {
		f.Add(AppendMethod(nil, 1, row.create()))
	}
	recode := func(kind FrameType, payload []byte) []byte {
		var p Properties
		if _, err := DecodeHeader(payload, &p); err == nil && kind == FrameHeader {
			Text(p.Headers())
			return p.Encode()
		}
		if m, _, err := DecodeMethod(payload); err == nil && kind == FrameMethod {
			b := AppendMethod(nil, 0, m)
			return b[frameHead : len(b)-1]
		}
		return nil
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		r := Reader{Source: bytes.NewReader(input), Limit: MinFrameSize}
		for frame, err := r.Next(); err == nil; frame, err = r.Next() {
			if once := recode(frame.Type, frame.Payload); !bytes.Equal(once, recode(frame.Type, once)) {
				t.Fatalf("%x is encoded as %x, which does not decode to the same", frame.Payload, once)
			}
		}
	})
}
