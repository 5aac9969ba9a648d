package history

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
)

// world is three nodes and the topic t. Node 1 leads its partition 0, and node 2 its partition 1.
// The consumer group c and the share group s read it. The controller coordinates.
type world struct {
	*testing.T

	network peertest.Network

	mu         sync.Mutex // guards the fields below; the test holds it unless time passes
	image      *metadata.Image
	nodes      map[raft.NodeID]*Node
	stops      map[raft.NodeID]func()
	controller raft.NodeID
	partitions [2]fakePartition
	sessions   []Visit // at every node
	reads      int     // calls of Progress
}

type fakePartition struct {
	leader                               raft.NodeID
	epoch                                int32
	start, end, committed                int64
	waiting, finished, delayed, unwanted int64 // waiting includes the last two
}

func addTopic(image *metadata.Image, name string, number, partitions int) metadata.TopicID {
	t := &metadata.Topic{ID: metadata.TopicID{7}, Name: name, Partitions: make([]metadata.Partition, partitions)}
	binary.BigEndian.PutUint32(t.ID[1:], uint32(number))
	if old := image.Topic(name); old != nil {
		image.DeleteTopic(old)
	}
	image.SetTopic(t)
	return t.ID
}

func newImage() *metadata.Image {
	image := metadata.NewImage()
	image.Brokers = map[raft.NodeID]metadata.Broker{1: {ID: 1}, 2: {ID: 2}, 3: {ID: 3}}
	image.SetTopic(&metadata.Topic{
		ID: metadata.CoordinatorTopic, Partitions: make([]metadata.Partition, 1),
	})
	return image
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			T: t, image: newImage(), nodes: map[raft.NodeID]*Node{}, stops: map[raft.NodeID]func(){},
			controller: 3, partitions: [2]fakePartition{{leader: 1}, {leader: 2}},
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		addTopic(w.image, "t", 0, 2)
		for id := range raft.NodeID(3) {
			w.start(id + 1)
		}
		test(w)
	})
}

func (w *world) lock() func() {
	w.mu.Lock()
	return w.mu.Unlock
}

func (w *world) topic() metadata.TopicID { return w.image.Topic("t").ID }

func (w *world) start(id raft.NodeID) {
	n := New(Config{
		Peers: w.network.Node(id), Trusted: true,
		Image:      func() *metadata.Image { defer w.lock()(); return w.image },
		Controller: func() raft.NodeID { defer w.lock()(); return w.controller },
		Alive:      func(other raft.NodeID) bool { defer w.lock()(); return w.nodes[other] != nil },
		Sessions:   func(map[string]bool) []Visit { defer w.lock()(); return w.sessions },
		Partitions: func() []Partition { defer w.lock()(); return w.ledBy(id) },
		Commits: func(visit func(group.Commit)) []int32 {
			defer w.lock()()
			if id != w.controller {
				return nil
			}
			for i, p := range w.partitions {
				visit(group.Commit{Group: "c", TopicID: w.topic(), Partition: int32(i), Offset: p.committed})
			}
			return []int32{0}
		},
	})
	ctx, stop := context.WithCancel(w.Context())
	w.nodes[id], w.stops[id] = n, stop
	go n.Run(ctx)
	w.pass(0)
}

func (w *world) ledBy(id raft.NodeID) (led []Partition) {
	for i, p := range w.partitions {
		if p.leader != id {
			continue
		}
		led = append(led, Partition{
			TopicPartition: metadata.TopicPartition{Topic: w.topic(), Partition: int32(i)},
			Name:           "t", Epoch: p.epoch, Start: p.start, End: p.end,
			Depths: []Depth{{Group: "s", Waiting: p.waiting, Finished: p.finished}},
			Progress: func(string) (int64, int64, error) {
				defer w.lock()()
				w.reads++
				return p.waiting - p.unwanted, p.delayed, nil
			},
		})
	}
	return led
}

func (w *world) kill(id raft.NodeID) {
	w.stops[id]()
	delete(w.nodes, id)
}

// pass advances the clock of the bubble.
func (w *world) pass(d time.Duration) {
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(d)
	synctest.Wait()
}

// work lets rounds pass in which 20 records a second come, and each group finishes 10.
func (w *world) work(rounds int) {
	for range rounds {
		for i := range w.partitions {
			p := &w.partitions[i]
			p.end, p.committed, p.waiting, p.finished = p.end+100, p.committed+50, p.waiting+50, p.finished+50
		}
		w.pass(queueing.SampleInterval)
	}
}

// ask returns the result that every living node has for a group in t.
func (w *world) ask(group string, more ...string) (result queueing.Activity) {
	w.Helper()
	w.mu.Unlock()
	defer w.mu.Lock()
	q := queueing.ActivityRequest{
		Subjects: []queueing.Subject{{Group: group, Topics: append(more, "t")}}, Workers: true,
	}
	answers := map[string]bool{}
	for _, n := range w.nodes {
		result = n.Answer(w.Context(), q).Results[0]
		answers[fmt.Sprint(result)] = true
	}
	if len(answers) != 1 {
		w.Errorf("the nodes disagree: %v", answers)
	}
	return result
}

// want compares the samples of a group, each as backlog/in/out. A question mark is unknown.
func (w *world) want(group, want string, more ...string) {
	w.Helper()
	var all []string
	for _, s := range w.ask(group, more...).Samples {
		all = append(all, fmt.Sprintf("%d/%v/%v", s.Backlog, s.In, s.Out))
	}
	if got := strings.ReplaceAll(strings.Join(all, " "), "-1", "?"); got != want {
		w.Errorf("group %q:\n got %s\nwant %s", group, got, want)
	}
}
