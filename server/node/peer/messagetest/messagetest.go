// Package messagetest checks the messages between brokers. It is only for tests.
package messagetest

import (
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"balsa/internal/wire"
	"balsa/server/node/peer"
)

// Example is a message, and the bytes that the last release writes for it. That release can be in
// the same cluster during an upgrade.
type Example struct {
	Name    string
	Hex     string
	Message wire.Message
}

// empty returns a new message of the example's type.
func (e Example) empty() wire.Message {
	return reflect.New(reflect.TypeOf(e.Message).Elem()).Interface().(wire.Message)
}

// Golden checks that each message is written as its bytes, and read from them.
func Golden(t *testing.T, examples []Example) {
	t.Helper()
	for _, e := range examples {
		b := peer.Encode(e.Message)
		if hex.EncodeToString(b) != e.Hex {
			t.Errorf("%s: wrote %x, the last release %s", e.Name, b, e.Hex)
		}
		read := e.empty()
		if err := peer.Decode(b, read); err != nil || !reflect.DeepEqual(read, e.Message) {
			t.Errorf("%s: read %+v, %v", e.Name, read, err)
		}
	}
}

// Garbage checks that each message refuses its payloads, which are hexadecimal.
func Garbage(t *testing.T, payloads map[wire.Message][]string) {
	t.Helper()
	for message, all := range payloads {
		for _, payload := range all {
			b, _ := hex.DecodeString(payload)
			if err := peer.Decode(b, message); !errors.Is(err, peer.ErrMalformed) {
				t.Errorf("%T: %s: %v", message, payload, err)
			}
		}
	}
}

// Fuzz reads bytes as each type of message. A message that can be read must be stable.
func Fuzz(f *testing.F, examples []Example) {
	for i, e := range examples {
		f.Add(i, peer.Encode(e.Message))
	}
	f.Fuzz(func(t *testing.T, i int, b []byte) {
		e := examples[uint(i)%uint(len(examples))]
		first, second := e.empty(), e.empty()
		if peer.Decode(b, first) != nil {
			return
		}
		if err := peer.Decode(peer.Encode(first), second); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%x: read %+v, then %+v, %v", b, first, second, err)
		}
	})
}
