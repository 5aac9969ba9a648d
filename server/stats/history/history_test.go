package history

import (
	"strings"
	"testing"
	"time"

	"balsa/protocol/rules/queueing"
	"balsa/raft"
)

func TestEventsMakeNoSpikes(t *testing.T) {
	const before = "0/?/? 100/20/10 "
	for name, tc := range map[string]struct {
		event       func(w *world, p *fakePartition)
		group, want string
	}{
		"traffic": {func(*world, *fakePartition) {}, "", "?/20/? ?/20/? ?/20/?"},
		"new leader": {
			func(_ *world, p *fakePartition) { p.leader, p.epoch, p.finished = 3, 1, 9000 },
			"s", before + "200/20/? 300/20/10",
		},
		"no leader": {func(w *world, _ *fakePartition) { w.kill(1) }, "c", before + "?/?/? ?/?/?"},
		"purge": {
			func(_ *world, p *fakePartition) { p.start, p.waiting = 100, 0 },
			"s", before + "150/20/10 250/20/10",
		},
		"delays":    {func(_ *world, p *fakePartition) { p.delayed = 70 }, "s", before + "130/20/10 230/20/10"},
		"retention": {func(_ *world, p *fakePartition) { p.start = 120 }, "c", before + "180/20/? 300/20/?"},
		"reset": {
			func(w *world, p *fakePartition) { p.committed = 100; w.nodes[3].CommittedWithoutMember("c", "") },
			"c", before + "150/20/? 250/20/10",
		},
		"re-created": {func(w *world, _ *fakePartition) { addTopic(w.image, "t", 1, 2) }, "c", "200/?/? 300/20/10"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.work(1)
				tc.event(w, &w.partitions[0])
				w.work(2)
				w.want(tc.group, tc.want)
			})
		})
	}
}

func TestConsumerWithoutMembershipGetsARate(t *testing.T) {
	inWorld(t, func(w *world) {
		for range 4 {
			w.nodes[3].CommittedWithoutMember("c", "")
			w.work(1)
		}
		w.want("c", "0/?/? 100/20/? 200/20/? 300/20/? 400/20/10")
	})
}

func TestFilteredGroupCountsWantedRecords(t *testing.T) {
	got := reading{end: 1000, lag: 70, done: 30, filtered: true}.values(reading{}, interval)
	if want := [3]float32{10, 3, 70}; got != want {
		t.Errorf("in, out and backlog are %v, want %v", got, want)
	}
}

func TestSumOfTopicsIsNeverPartial(t *testing.T) {
	inWorld(t, func(w *world) {
		w.work(1)
		addTopic(w.image, "leaderless", 1, 1)
		w.work(1)
		w.want("c", "0/?/? 100/20/10 ?/?/?", "leaderless")
		w.want("c", "0/?/? 100/20/10 200/20/10", "t")
		w.want("c", "", "missing")
	})
}

func TestAnHourOutlivesRestarts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.work(500)
		for id := range raft.NodeID(3) { // within one interval
			w.kill(id + 1)
			w.start(id + 1)
		}
		w.kill(3)
		w.controller = 1
		w.work(2)
		samples := w.ask("s").Samples
		if age := time.Since(samples[0].Time); age < time.Hour || len(samples) > maxColumns {
			t.Errorf("%d samples, since %v", len(samples), age)
		}
		for _, s := range samples {
			if s.In != 20 || s.Out != 10 {
				t.Errorf("sample %+v", s)
			}
		}
	})
}

func TestNodeThatMissedRoundsCatchesUp(t *testing.T) {
	for _, controller := range []raft.NodeID{1, 3} {
		inWorld(t, func(w *world) {
			away := w.nodes[3]
			delete(w.nodes, 3)
			w.controller = 1
			w.work(2)
			w.nodes[3], w.controller = away, controller
			w.work(1)
			w.want("s", "0/?/? 100/20/10 200/20/10 300/20/10")
		})
	}
}

func TestTimeWithoutControllerIsAGap(t *testing.T) {
	inWorld(t, func(w *world) {
		w.controller = raft.NoNode
		w.work(9)
		if n := w.ask("s").Workers; n != queueing.UnknownCount {
			t.Errorf("%d workers", n)
		}
		w.controller = 1
		w.work(2)
		w.want("s", "0/?/? 1000/?/? 1100/20/10")
	})
}

func TestIdleBacklogIsReadOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.partitions[0].unwanted = 20
		w.work(1)
		if w.pass(10 * time.Minute); w.reads != 2 || w.ask("s").Samples[5].Backlog != 80 {
			t.Errorf("%d reads of 2 partitions: %v", w.reads, w.ask("s"))
		}
	})
}

func TestWorkers(t *testing.T) {
	inWorld(t, func(w *world) {
		visit := func(client, member string) Visit {
			return Visit{Group: "s", Topic: w.topic(), Member: member, Client: client, Host: "/10.0.0.1"}
		}
		want := func(clients string) {
			t.Helper()
			var got []string
			r := w.ask("s")
			for _, worker := range r.List {
				got = append(got, worker.Client)
			}
			if strings.Join(got, " ") != clients || r.Workers != int64(len(got)) {
				t.Errorf("%d workers %q, want %q", r.Workers, got, clients)
			}
		}
		want("")
		w.sessions = []Visit{visit("java", "a"), visit("java", "b")}
		w.nodes[1].Asked(visit("sqs", ""), 20*time.Second)
		w.nodes[1].Asked(visit("cli", "c"), 0)
		w.nodes[2].Asked(visit("cli", "d"), 0)
		w.nodes[2].Holds(visit("cli", "d"), time.Hour)
		want("cli java java sqs")
		w.sessions = nil
		w.pass(linger + time.Second)
		want("cli sqs")
		w.nodes[2].Acknowledged(visit("cli", "d"))
		w.pass(linger)
		want("")
	})
}
