package queueing

import (
	"strings"
	"testing"

	"balsa/internal/wire"
)

func TestLimitsOfARequest(t *testing.T) {
	for beyond := range 2 {
		for name, subjects := range map[string][]Subject{
			"subjects": make([]Subject, MaxSubjects+beyond),
			"topics":   {{Topics: make([]string, MaxSubjectTopics+beyond)}},
			"bytes":    {{Group: strings.Repeat("g", MaxActivityBytes-7+beyond)}},
		} {
			_, err := ParseActivityRequest(wire.Append(nil, &ActivityRequest{Subjects: subjects}))
			if (err != nil) != (beyond > 0) {
				t.Errorf("%d beyond the limit of %s: %v", beyond, name, err)
			}
		}
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(wire.Append(nil, &ActivityRequest{Subjects: []Subject{{"g", []string{"t"}}}}))
	f.Add(wire.Append(nil, &ActivityResponse{Results: []Activity{{Samples: []Sample{{}}, List: []Worker{{}}}}}))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = ParseActivityRequest(b)
		_ = wire.Decode(b, &ActivityResponse{})
	})
}
