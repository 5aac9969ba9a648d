package batch

import (
	"fmt"
	"slices"
	"testing"
)

type seenParts []string

func (s *seenParts) Header(key, value []byte) {
	*s = append(*s, fmt.Sprintf("%s=%s %t", key, value, value == nil))
}

func (s *seenParts) Record(index int32, key []byte) {
	*s = append(*s, fmt.Sprintf("%d:%s %t", index, key, key == nil))
}

func TestInspect(t *testing.T) {
	headers := []RecordHeader{{Key: []byte("other")}, {Key: []byte("Own.a"), Value: []byte("1")}, {Key: []byte("own.b")}}
	for _, codec := range []Codec{CodecNone, CodecGzip} {
		for _, size := range []int{1, 2 * bufferLen} {
			value := make([]byte, size)
			b, err := BuildRecords([]Record{{Value: value}, {Key: []byte("k"), Value: value, Headers: headers}}, BuildOptions{Codec: codec})
			if err != nil {
				t.Fatal(err)
			}
			want := []string{"0: true", "Own.a=1 false", "own.b= true", "1:k false"}
			for skipped, all := range []bool{true, false} {
				var got seenParts
				if _, err := Inspect(b, Limits{}, Inspection{"own.", all, &got}); err != nil || !slices.Equal(got, want[skipped:]) {
					t.Errorf("%v, %d bytes, all keys %t: %q, %v", codec, size, all, got, err)
				}
			}
		}
	}
}

// An Inspector does not change which records are valid.
func FuzzInspect(f *testing.F) {
	b, err := BuildRecords([]Record{{Headers: []RecordHeader{{Key: []byte("own.a"), Value: []byte("1")}}}}, BuildOptions{})
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(b[HeaderLen:]))
	f.Fuzz(func(t *testing.T, records []byte) {
		plain, inspected := walk{count: 1}, walk{count: 1, in: Inspection{"own.", true, new(seenParts)}}
		if want, got := plain.slice(records), inspected.slice(records); (want == nil) != (got == nil) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
