package lease

import (
	"bytes"
	"testing"
)

func TestEditKeepsTheVerdictOfTheChecksum(t *testing.T) {
	sealed := func(fields string) string { return fields + checksumOf([]byte(fields)) }
	damaged := `{"key":"old","node":2` + checksumOf([]byte(`{"key":"old","node":1`))
	for object, want := range map[string]string{
		sealed(`{"key":"old"`): sealed(`{"key":"new"`),
		`{"key":"old"}`:        `{"key":"new"}` + "\n",
		damaged:                damaged,
	} {
		got := Edit([]byte(object), func(b []byte) []byte {
			return append(bytes.ReplaceAll(b, []byte("old"), []byte("new")), '\n')
		})
		if string(got) != want {
			t.Errorf("%s: got %s, want %s", object, got, want)
		}
	}
}
