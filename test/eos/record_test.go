package eos

import "testing"

func TestDamagedOutput(t *testing.T) {
	for _, value := range []string{"1/0 00000000", string(Transform(Input{0, 1}.Value())) + "!"} {
		if in, err := ParseOutput([]byte(value)); err == nil {
			t.Errorf("%q was taken for the output of %v", value, in)
		}
	}
}

func FuzzParseOutput(f *testing.F) {
	f.Add(Transform(Input{3, 17}.Value()))
	f.Add([]byte("1/0 00000000"))
	f.Add([]byte("-1/-1"))
	f.Fuzz(func(t *testing.T, value []byte) {
		in, err := ParseOutput(value)
		if err == nil && string(Transform(in.Value())) != string(value) {
			t.Errorf("%q was taken for the output of %v", value, in)
		}
	})
}
