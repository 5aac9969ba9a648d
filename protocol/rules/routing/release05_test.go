package routing

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

func TestTheLowestTTLHolds(t *testing.T) {
	for name, c := range map[string]struct {
		queue     *Queue
		own, want []string
	}{
		"no declaration":   {own: []string{"9"}, want: []string{"9"}},
		"a policy":         {queue: &Queue{Policy: table(ArgMessageTTL, 0)}, want: []string{"0"}},
		"a lower argument": {queue: &Queue{Policy: table(ArgMessageTTL, 5), Arguments: table(ArgMessageTTL, 4)}},
		"a lower policy":   {&Queue{Policy: table(ArgMessageTTL, 5)}, []string{"9"}, []string{"5"}},
		"a lower own one":  {&Queue{Policy: table(ArgMessageTTL, 5)}, []string{"3"}, []string{"3"}},
		"an invalid one":   {&Queue{Policy: table(ArgMessageTTL, 5)}, []string{"x"}, []string{"x", "5"}},
	} {
		values := func(r *kgo.Record) (all []string) {
			for _, h := range r.Headers {
				all = append(all, string(h.Value))
			}
			return all
		}
		var r kgo.Record
		for _, own := range c.own {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: queueing.TTLHeader, Value: []byte(own)})
		}
		var topology Topology
		if c.queue != nil {
			c.queue.Name = named("q")
			topology = topology.Apply(Change{Entry: c.queue})
		}
		if got := values(WithTTL(&r, topology.SenderTTL("q", queueing.MarksLevel))); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if !slices.Equal(values(&r), c.own) {
			t.Errorf("%s: the record of other queues has changed", name)
		}
	}
}
