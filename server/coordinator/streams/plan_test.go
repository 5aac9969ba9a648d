package streams

import (
	"fmt"
	"strings"
	"testing"
)

// parse reads a topology from one line for each subtopology: "id: source | sinks > repartition
// sources | changelogs | joined topics". A number behind a repartition topic is the one that the
// application chose.
func parse(t *testing.T, text string) *Topology {
	t.Helper()
	internal := func(names string) (topics []InternalTopic) {
		for name := range strings.FieldsSeq(names) {
			var topic InternalTopic
			name, number, _ := strings.Cut(name, "=")
			topic.Name = name
			_, _ = fmt.Sscan(number, &topic.Partitions)
			topics = append(topics, topic)
		}
		return topics
	}
	var subtopologies []Subtopology
	for line := range strings.Lines(text) {
		id, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		if id == "" {
			continue
		}
		parts := append(strings.Split(rest, "|"), "", "", "", "")
		s := Subtopology{
			ID: id, SourceTopics: strings.Fields(parts[0]), RepartitionSources: internal(parts[1]),
			RepartitionSinks: strings.Fields(parts[2]), Changelogs: internal(parts[3]),
		}
		if joined := strings.Fields(parts[4]); len(joined) > 0 {
			s.Copartitioned = append(s.Copartitioned, joined)
		}
		subtopologies = append(subtopologies, s)
	}
	topology, err := New(0, subtopologies)
	if err != nil {
		t.Fatal(err)
	}
	return topology
}

func TestPlan(t *testing.T) {
	for _, test := range []struct {
		name, existing, topology, want string
	}{
		{"one subtopology", "a=3", "0: a", "ready map[0:3]"},
		{"missing sources", "a=3", "0: a b\n1: c d e", "Source topics b, c, d and 1 additional topics are missing."},
		{
			"the largest source decides", "a=3 b=5", "0: a b | | r\n1: | r | | log",
			"Internal topics are missing: log, r; create log=5 r=5 map[0:5 1:5]",
		},
		{
			"the application decides", "a=3", "0: a | | r\n1: | r=7 | | log",
			"Internal topics are missing: log, r; create log=7 r=7 map[0:3 1:7]",
		},
		{
			"a chain in the wrong order", "a=4", "0: | q | r\n1: | p | q\n2: a | | p\n3: | r",
			"Internal topics are missing: p, q, r; create p=4 q=4 r=4 map[0:4 1:4 2:4 3:4]",
		},
		{
			"joined with a topic of others", "a=4 b=9", "0: b | | r\n1: a | r | | | a r",
			"Internal topics are missing: r; create r=4 map[0:9 1:4]",
		},
		{
			"joined repartition topics get the larger number", "a=4 b=9", "0: a | | r\n1: b | | s\n2: | r s | | | r s",
			"Internal topics are missing: r, s; create r=9 s=9 map[0:4 1:9 2:9]",
		},
		{
			"the application's number decides among joined ones", "a=4 b=9", "0: a | | r\n1: b | | s\n2: | r s=6 | | | r s",
			"Internal topics are missing: r, s; create r=6 s=6 map[0:4 1:9 2:6]",
		},
		{
			"unrelated numbers of the application", "a=4", "0: a | | r s\n1: | r=2 | | | r\n2: | s=3 | | | s",
			"Internal topics are missing: r, s; create r=2 s=3 map[0:4 1:2 2:3]",
		},
		{"joined topics differ", "a=4 b=9", "0: a b | | | | a b", "Following topics do not have the same number of partitions: [{a=4, b=9}]"},
		{
			"joined with another number than the application's", "a=4", "0: a | | r\n1: a | r=6 | | | a r",
			"Number of partitions [6] of repartition topic [r] doesn't match number of partitions [4] of the source topic.",
		},
		{
			"an internal topic is there with another number", "a=4 log=5", "0: a | | | log",
			"Existing topic log has different number of partitions: expected 4, found 5",
		},
		{"all are there", "a=4 r=4 log=4", "0: a | | r\n1: | r | | log", "ready map[0:4 1:4]"},
		{
			"a repartition topic that nobody writes", "a=4", "0: a\n1: | r", "error Failed to compute number of partitions for all repartition " +
				"topics, because a repartition source topic is never used as a sink topic.",
		},
		{
			"a loop", "a=4", "0: | r | s\n1: | s | r",
			"error Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			existing := map[string]int32{}
			for topic := range strings.FieldsSeq(test.existing) {
				name, number, _ := strings.Cut(topic, "=")
				var n int32
				_, _ = fmt.Sscan(number, &n)
				existing[name] = n
			}
			plan, err := parse(t, test.topology).Plan(func(topic string) (int32, bool) {
				n, ok := existing[topic]
				return n, ok
			})
			if got := show(plan, err); got != test.want {
				t.Errorf("\n got %s\nwant %s", got, test.want)
			}
		})
	}
}

func show(p *Plan, err error) string {
	if err != nil {
		return "error " + err.Error()
	}
	switch p.Problem {
	case NoProblem:
		return fmt.Sprint("ready ", p.Tasks)
	case MissingInternalTopics:
		detail := p.Detail + "; create"
		for _, topic := range p.Missing {
			detail += fmt.Sprintf(" %s=%d", topic.Name, topic.Partitions)
		}
		return fmt.Sprint(detail, " ", p.Tasks)
	}
	return p.Detail
}

// TestNew: the order of subtopologies and topics does not matter, and invalid topologies are
// refused.
func TestNew(t *testing.T) {
	a := parse(t, "0: b a | | r s\n1: | s r | | | s r")
	if b := parse(t, "1: | r s | | | r s\n0: a b | | s r"); !a.Equal(b) {
		t.Error("the order matters")
	}
	if b := parse(t, "0: b a | | r s\n1: | s r=3 | | | s r"); a.Equal(b) {
		t.Error("a number of partitions does not matter")
	}
	many := make([]Subtopology, maxSubtopologies+1)
	for i := range many {
		many[i] = Subtopology{ID: fmt.Sprint(i), SourceTopics: []string{"a"}}
	}
	topics := make([]string, maxTopics+1)
	for want, subtopologies := range map[string][]Subtopology{
		"The topology has 1001 subtopologies, at most 1000 are allowed.": many,
		"The topology names 5001 topics, at most 5000 are allowed.":      {{ID: "0", SourceTopics: topics}},
		"No source topics found for subtopology 0":                       {{ID: "0"}},
		"Subtopology 0 is defined twice.":                                {many[0], many[0]},
		"Changelog topic c must have an undefined partition count, but it is set to 2.": {
			{ID: "0", SourceTopics: []string{"a"}, Changelogs: []InternalTopic{{Name: "c", Partitions: 2}}},
		},
	} {
		if _, err := New(0, subtopologies); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := New(0, many[1:]); err != nil {
		t.Error(err)
	}
	if _, err := New(0, []Subtopology{{ID: "0", SourceTopics: topics[1:]}}); err != nil {
		t.Error(err)
	}
}
