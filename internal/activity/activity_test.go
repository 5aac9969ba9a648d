package activity

import (
	"strings"
	"testing"

	"balsa/internal/wire"
)

func TestLimitsOfAQuestion(t *testing.T) {
	for beyond := range 2 {
		for name, subjects := range map[string][]Subject{
			"subjects": make([]Subject, MaxSubjects+beyond),
			"topics":   {{Topics: make([]string, MaxTopics+beyond)}},
			"bytes":    {{Group: strings.Repeat("g", MaxBytes-7+beyond)}},
		} {
			if _, err := ParseQuestion(wire.Append(nil, &Question{Subjects: subjects})); (err != nil) != (beyond > 0) {
				t.Errorf("%d beyond the limit of %s: %v", beyond, name, err)
			}
		}
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(wire.Append(nil, &Question{Subjects: []Subject{{"g", []string{"t"}}}}))
	f.Add(wire.Append(nil, &Answer{Results: []Result{{Samples: []Sample{{}}, List: []Worker{{}}}}}))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = ParseQuestion(b)
		_ = wire.Decode(b, &Answer{})
	})
}
