package rabbitmq

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"balsa/protocol/rules/routing"
)

// A second import meets the queue q with a length, which is unknown if it is negative.
func TestImportDiscardsNothing(t *testing.T) {
	const changed, refused, again = "changed", "refused", "try again"
	file := func(kind, definition string) *Plan {
		text := fmt.Sprintf(`{"queues":[{"name":"q","type":%q}],"policies":[{"name":"p","definition":{%s}}]}`,
			kind, definition)
		p, err := Read(strings.NewReader(text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, c := range []struct {
		kind, before, after string
		length              int64
		want                string
	}{
		{classic, `"max-length":5`, `"max-length":5`, 9, ""},
		{classic, `"max-length":5`, `"max-length":6`, -1, changed},
		{classic, `"max-length":9`, `"max-length":5`, 5, changed},
		{classic, `"max-length":9`, `"max-length":5`, 6, refused},
		{classic, `"max-length":9`, `"max-length":5`, -1, again},
		{classic, ``, `"max-length":5,"overflow":"reject-publish"`, 6, changed},
		{classic, `"max-length":5,"overflow":"reject-publish"`, `"max-length":5`, 6, refused},
		{classic, ``, `"max-length":5,"max-length-bytes":5`, 1, refused},
		{classic, ``, `"expires":5`, 1, refused},
		{classic, ``, `"expires":5`, 0, changed},
		{classic, ``, `"message-ttl":5`, 9, changed},
		{quorum, ``, `"delivery-limit":5`, 1, refused},
		{"stream", `"max-age":"2D"`, `"max-age":"1D"`, 0, refused},
		{"stream", `"max-age":"2D"`, `"max-age":"3D"`, 0, changed},
	} {
		topology, _, _ := imported(file(c.kind, c.before), nil)
		before := routing.State{Topology: topology, Kind: func(string) routing.TopicKind { return routing.QueueTopic }}
		if c.kind == "stream" {
			before.Kind = func(string) routing.TopicKind { return routing.StreamTopic }
		}
		v := &review{before, func(context.Context, []string) map[string]int64 {
			if c.length < 0 {
				return nil
			}
			return map[string]int64{"q": c.length}
		}}
		r, got := &Result{}, ""
		switch err := file(c.kind, c.after).carryOut(t.Context(), v, simulation(before), r); {
		case err != nil:
			t.Fatal(err)
		case r.MayPass != "":
			got = again
		case len(r.Failed) > 0 && r.Policies == 0:
			got = refused
		case len(r.Changed) > 0:
			got = changed
		}
		if got != c.want {
			t.Errorf("%+v: got %+v", c, r)
		}
	}
}

// The file means the time to live of rest for other queues than q.
func TestNoPolicyTakesThePlaceOfARefusedOne(t *testing.T) {
	const keep = `{"name":"keep","pattern":"^q$","priority":9,"definition":{"max-length":%d}}`
	const rest = `,{"name":"rest","definition":{"message-ttl":1}}`
	file := func(policies string) *Plan {
		p, err := Read(strings.NewReader(`{"queues":[{"name":"q"}],"policies":[`+policies+`]}`), Options{})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for earlier, stored := range map[string]int64{"": 0, fmt.Sprintf(keep, 9): 1} {
		topology, _, _ := imported(file(earlier), nil)
		before := routing.State{Topology: topology, Kind: func(string) routing.TopicKind { return routing.QueueTopic }}
		v := &review{before, func(context.Context, []string) map[string]int64 { return map[string]int64{"q": 5} }}
		r := &Result{}
		err := file(fmt.Sprintf(keep, 3)+rest).carryOut(t.Context(), v, simulation(before), r)
		if err != nil || v.MessageTTL("q") >= 0 || r.Policies != stored || int64(len(r.Failed)) != 2-stored {
			t.Errorf("after [%s]: got %+v, %v", earlier, r, err)
		}
	}
}

func TestRepeatedImportNamesWhatItAdds(t *testing.T) {
	const text = `{"queues":[{"name":"q"}],"vhosts":[{"name":"/","default_queue_type":"quorum"}],
		"bindings":[{"source":"amq.topic","destination":"q"}]}`
	p, err := Read(strings.NewReader(text), Options{})
	if err != nil {
		t.Fatal(err)
	}
	topology, first, _ := imported(p, nil)
	for b := range topology.Bindings() {
		topology = topology.Apply(routing.Change{Entry: b, Removed: true})
	}
	before := routing.State{
		Topology: topology, Kind: func(string) routing.TopicKind { return routing.QueueTopic },
	}
	r := &Result{}
	err = p.carryOut(t.Context(), &review{State: before}, simulation(before), r)
	if err != nil || len(first.Changed) > 0 || len(r.Changed) != 1 || !strings.Contains(r.Changed[0], "binding") {
		t.Errorf("got %+v, then %+v, %v", first, r, err)
	}
}
