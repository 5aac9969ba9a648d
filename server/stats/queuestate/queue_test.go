package queuestate

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/flow"
)

// blind has the rights on all names but one.
type blind struct {
	routing.Rights

	name string
}

func allBut(name string) blind { return blind{name: name} }

func (b blind) May(_ kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
	return name != b.name
}

func TestEmptyCountsEachGroup(t *testing.T) {
	topic := &metadata.Topic{Name: "q", Partitions: make([]metadata.Partition, 1)}
	for length, want := range map[Length]bool{
		{}: true, {InFlight: 1}: true, {Ready: 1}: false, {Delayed: 1}: false, {DeadLettering: 1}: false,
	} {
		groups := []group{{name: "a", length: Length{InFlight: 5}}, {name: "b", length: length}}
		q := sum(topic, answers{{known: true, stored: 9, groups: groups}}, Options{Rights: allBut("b")})
		if q.Empty != want {
			t.Errorf("with %+v, Empty is %v", length, q.Empty)
		}
	}
}

func TestMessageOfASubscriptionInFlightIsAUse(t *testing.T) {
	topic := &metadata.Topic{Name: "q", Partitions: make([]metadata.Partition, 1)}
	subscription := answer{known: true, groups: []group{{name: "q", length: Length{InFlight: 1}}}}
	own := answer{known: true, idle: flow.Idle{All: time.Hour}}
	if q := sum(topic, answers{own, subscription}, Options{}); q.Idle.All > 0 {
		t.Errorf("got %+v", q.Idle)
	}
}

func TestLength(t *testing.T) {
	topic := &metadata.Topic{Name: "q", Partitions: make([]metadata.Partition, 2)}
	of := func(name string, ready int64) group { return group{name: name, length: Length{Ready: ready}} }
	stores := func(n int64, groups ...group) answer { return answer{known: true, stored: n, groups: groups} }
	for name, c := range map[string]struct {
		answers answers
		group   string
		ready   int64
	}{
		"its own group":      {answers{stores(9, of("q", 1)), stores(9, of("q", 2))}, "q", 3},
		"another group":      {answers{stores(9, of("a", 0)), stores(9, of("a", 0))}, "a", 0},
		"the slowest group":  {answers{stores(9, of("a", 3), of("b", 2)), stores(9, of("a", 0), of("b", 2))}, "b", 4},
		"a new partition":    {answers{stores(9, of("q", 1)), stores(5, of("a", 0))}, "q", 6},
		"a hidden group":     {answers{stores(9, of("a", 1), of("secret", 7)), stores(0)}, "a", 1},
		"only hidden groups": {answers{stores(9, of("secret", 7)), stores(0)}, "", 9},
		"no group":           {answers{stores(9), stores(5)}, "", 14},
		"two subscriptions":  {answers{stores(9, of("q", 1)), stores(0), stores(9, of("q", 2)), stores(9)}, "q", 3},
		"a leader is silent": {answers{stores(9, of("q", 1)), {}}, "", 0},
	} {
		q := sum(topic, c.answers, Options{Rights: allBut("secret")})
		if q.Group != c.group || q.Ready != c.ready || q.Known != (c.ready > 0 || c.group != "") {
			t.Errorf("%s: got %+v, want %d of group %q", name, q, c.ready, c.group)
		}
	}
}

func TestUseOfAnyPartitionCounts(t *testing.T) {
	topic := &metadata.Topic{Partitions: make([]metadata.Partition, 2)}
	long, short := flow.Idle{All: time.Hour, Pollers: time.Hour}, flow.Idle{All: time.Second, Pollers: time.Minute}
	if q := sum(topic, answers{{known: true, idle: long}, {known: true, idle: short}}, Options{}); q.Idle != short {
		t.Errorf("got %+v", q.Idle)
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(peer.Encode(&request{questions: []question{{group: "q", orOthers: true}}, use: true}))
	f.Add(peer.Encode(&answers{{known: true, stored: 3, groups: []group{{name: "q"}}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, pair := range [][2]wire.Message{{new(request), new(request)}, {new(answers), new(answers)}} {
			if peer.Decode(b, pair[0]) != nil {
				continue
			}
			if err := peer.Decode(peer.Encode(pair[0]), pair[1]); err != nil || !reflect.DeepEqual(pair[0], pair[1]) {
				t.Errorf("%+v became %+v, %v", pair[0], pair[1], err)
			}
		}
	})
}
