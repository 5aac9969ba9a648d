package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
)

// sample has a field of every kind.
type sample struct {
	yes, low, high bool
	small          int8
	signed         int16
	unsigned       uint16
	four           int32
	eight          uint64
	ratio          *float64
	id             [16]byte
	optional       *string
	data           []byte
	names, none    []string
	tags           map[string]string
	rest           []byte
}

func (s *sample) Fields(f *Fields) {
	f.Version(7)
	f.Bool(&s.yes)
	f.Bits(&s.low, &s.high)
	Byte(f, &s.small)
	Int(f, &s.signed)
	Uint(f, &s.unsigned)
	Fixed32(f, &s.four)
	Fixed64(f, &s.eight)
	Pointer(f, &s.ratio, f.Float)
	ID(f, &s.id)
	f.Optional(&s.optional)
	Bytes(f, &s.data)
	f.Strings(&s.names)
	f.Strings(&s.none)
	f.StringMap(&s.tags)
	f.Rest(&s.rest)
}

const sampleBytes = "07 01 02 ff 03 ac02 ffffffff 0000000000000008 013ff8000000000000 09000000000000000000000000000000 " +
	"026f 0164 02016e00 00 02 01610131 01620132 72"

func fromHex(s string) []byte {
	b, _ := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	return b
}

func TestFieldsWriteAndRead(t *testing.T) {
	want := sample{
		yes: true, high: true, small: -1, signed: -2, unsigned: 300, four: -1, eight: 8, ratio: new(1.5), id: [16]byte{9},
		optional: new("o"), data: []byte("d"), names: []string{"n", ""}, tags: map[string]string{"b": "2", "a": "1"}, rest: []byte("r"),
	}
	stored := fromHex(sampleBytes)
	if got := Append(nil, &want); !bytes.Equal(got, stored) {
		t.Errorf("encoded\n %x, want\n %x", got, stored)
	}
	var got sample
	if err := Decode(stored, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	for n := range len(stored) - len(want.rest) {
		if err := Decode(stored[:n], &sample{}); !errors.Is(err, ErrTruncated) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

func TestFieldsRefuse(t *testing.T) {
	for name, edit := range map[string][2]string{
		"another version":      {"07 01", "08 01"},
		"a Bool of 2":          {"07 01", "07 02"},
		"an int16 of 17 bits":  {"ff 03", "ff 808004"},
		"a uint16 of 17 bits":  {"ac02", "808004"},
		"a list without bytes": {"02016e00", "ffffffffff0f"},
		"a map without bytes":  {"02 0161", "ffffffffff0f 0161"},
	} {
		if err := Decode(fromHex(strings.Replace(sampleBytes, edit[0], edit[1], 1)), &sample{}); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
