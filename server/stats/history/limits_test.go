package history

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
)

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Each of 10,000 topics has a share group with a backlog, and a consumer group with a long name.
func TestMemory(t *testing.T) {
	image, long := newImage(), strings.Repeat("g", 1000)
	var led []Partition
	for i := range 10_000 {
		name := fmt.Sprint(i)
		led = append(led, Partition{
			TopicPartition: metadata.TopicPartition{Topic: addTopic(image, name, i, 1)},
			Name:           name, End: 100, Depths: []Depth{{Group: name, Waiting: 5}},
			Progress: func(string) (int64, int64, error) { return 5, 0, nil },
		})
	}
	n := New(Config{
		Peers: new(peertest.Network).Node(1), Image: func() *metadata.Image { return image },
		Controller: func() raft.NodeID { return 1 }, Alive: func(raft.NodeID) bool { return false },
		Partitions: func() []Partition { return led },
		Commits: func(visit func(group.Commit)) []int32 {
			for _, p := range led {
				visit(group.Commit{Group: long + p.Name, TopicID: p.Topic})
			}
			return []int32{0}
		},
	})
	before := heap()
	for ago := int64(hour); ago > 0; ago -= minute { // a new series gets a value for each column
		n.store.add(&round{at: time.Now().UnixMilli() - ago})
	}
	n.sample(t.Context())
	for range fineColumns {
		r := &round{at: n.store.last() + interval, readings: make(map[key]reading, len(n.store.series))}
		for k := range n.store.series {
			r.readings[k] = reading{end: r.at * 999, lag: r.at, done: r.at * 998}
		}
		n.store.add(r)
	}
	used := heap() - before
	t.Logf("%d series of %d columns: %.1f MB", len(n.store.series), len(n.store.columns), float64(used)/1e6)
	if used > 20e6 || len(n.store.series) != len(led)+maxSeries {
		t.Error("want all topics and maxSeries pairs in 20 MB")
	}
}

func TestUsersShareTheSeries(t *testing.T) {
	pair := func(i int) key { return key{group: digestOf(fmt.Sprint(i))} }
	user := func(u uint32) uint32 { return u }
	all, s := map[key]uint32{}, &store{series: map[key]*series{}}
	for i := range maxSeries {
		all[pair(i)], s.series[pair(i)] = 1, &series{}
	}
	if truncate(all, s, user) {
		t.Error("truncated at the limit")
	}
	all[pair(-1)], all[pair(-2)] = 1, 2
	if !truncate(all, s, user) || len(all) != maxSeries || all[pair(-1)] != 0 || all[pair(-2)] != 2 {
		t.Errorf("%d series; the new ones are of users %d and %d", len(all), all[pair(-1)], all[pair(-2)])
	}
}

func TestUsersShareTheRecentWorkers(t *testing.T) {
	var e expiring[int, bool]
	for i := range maxRecent {
		e.set(i, "ada", true, time.Hour)
	}
	if e.set(-1, "bob", true, time.Hour); !e.get(-1) || e.users["ada"] != bounds.ForOne(maxRecent) {
		t.Errorf("entries by user: %v", e.users)
	}
}

func TestClockSetBack(t *testing.T) {
	var s store
	for i, at := range []int64{hour, hour + 5*minute, hour + interval} {
		s.add(&round{at: at, readings: map[key]reading{{}: {end: int64(i) * 1000}}})
	}
	if got := s.samples([]key{{}}); len(got) != 0 || len(s.columns) != 2 {
		t.Errorf("%d columns with the rates %v", len(s.columns), got)
	}
}
