package queueing

import "testing"

func FuzzParseOrigin(f *testing.F) {
	want := Origin{Topic: [16]byte{0, 1}, Partition: 2, Offset: 3, Sent: -1}
	const text = "00010000000000000000000000000000/2@3:-1"
	if got, ok := parseOrigin(text); !ok || got != want || want.String() != text {
		f.Fatalf("%+v, %s", got, want)
	}
	f.Add(text)
	f.Add("00/2@3:4")
	f.Fuzz(func(t *testing.T, text string) {
		if o, ok := parseOrigin(text); ok {
			if again, _ := parseOrigin(o.String()); again != o {
				t.Errorf("%+v becomes %+v", o, again)
			}
		}
	})
}
