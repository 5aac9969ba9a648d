// Package wiretest checks the encoding of messages in tests.
package wiretest

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"balsa/internal/wire"
)

// Golden requires that m is encoded as the bytes in hexadecimal, and decoded from them. Spaces are ignored.
func Golden(t *testing.T, m wire.Message, hexadecimal string) {
	t.Helper()
	want, err := hex.DecodeString(strings.ReplaceAll(hexadecimal, " ", ""))
	if got := wire.Append(nil, m); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%T is encoded as\n %x, want\n %x (%v)", m, got, want, err)
	}
	got, _ := reflect.TypeAssert[wire.Message](reflect.New(reflect.TypeOf(m).Elem()))
	if err := wire.Decode(want, got); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("decoded %+v, want %+v (%v)", got, m, err)
	}
}
