package group

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/streams"
)

// TestStreamsModel runs an application with random events. Threads join, leave, crash and are slow.
// Topics are created, grow and are deleted. Commits are slow and leaders change.
//
// At any time no two members run the same task, and no process has a task twice. When the events
// stop, every task has a member, and every stateful task has a copy.
func TestStreamsModel(t *testing.T) {
	forEachSeed(t, 120, func(t *testing.T, seed uint64) {
		m := &streamsModel{harness: newHarness(t), rng: rand.New(rand.NewPCG(seed, 8))}
		m.configs = map[string]string{
			"g/streams.num.standby.replicas":       "1",
			"g/streams.initial.rebalance.delay.ms": fmt.Sprint(seed % 2 * 3000),
		}
		for range 4 {
			m.members = append(m.members, m.newMember())
		}
		for range 250 {
			m.step()
			m.check()
		}
		m.rest()
	})
}

type streamsModel struct {
	*harness
	rng     *rand.Rand
	members []*modelThread
	names   int
}

// modelThread is a member that may have a heartbeat in progress.
type modelThread struct {
	*streamsClient
	req     *kmsg.StreamsGroupHeartbeatRequest
	asked   *kmsg.Response // heartbeat in progress; nil if there is none
	crashed bool
	sent    time.Time // time of the heartbeat in progress
	heard   time.Time // time of the last heartbeat that was answered
}

func (m *streamsModel) newMember() *modelThread {
	m.names++
	c := m.streams(fmt.Sprint("m", m.names), fmt.Sprint("p", m.rng.IntN(3)))
	return &modelThread{streamsClient: c, heard: m.now}
}

func (m *streamsModel) step() {
	i := m.rng.IntN(len(m.members))
	c := m.members[i]
	switch n := m.rng.IntN(100); {
	case n < 64:
		m.beatOne(c)
	case n < 74:
		m.advance(time.Duration(m.rng.IntN(8000)) * time.Millisecond)
	case n < 77:
		c.crashed = true // its tasks count as running until its session ends
	case n < 80:
		if c.asked == nil && c.epoch > 0 && !c.crashed {
			c.leave()
			m.members[i] = m.newMember()
		}
	case n < 83:
		m.changeTopics()
	case n < 87:
		m.hold = true
	case n < 94:
		m.release()
	case n < 96:
		m.failover()
	case n < 98:
		if len(m.held) > 0 {
			m.commitOne()
			m.drain()
		}
	default:
		if len(m.members) < 8 {
			m.members = append(m.members, m.newMember())
		}
	}
	m.expireMembers()
}

// beatOne lets a member take one step: it reads a response, applies its assignment, or sends a
// heartbeat.
func (m *streamsModel) beatOne(c *modelThread) {
	switch {
	case c.crashed:
	case c.asked == nil:
		c.req = c.request()
		c.asked, c.sent = m.send(c.id, c.req), m.now
	case *c.asked != nil:
		c.take(c.req, (*c.asked).(*kmsg.StreamsGroupHeartbeatResponse))
		c.asked, c.heard = nil, c.sent
		if m.rng.IntN(3) > 0 {
			c.applyAssignment()
		}
	case m.rng.IntN(3) == 0:
		m.giveUp(c) // it sends another one
	}
}

// giveUp ends the wait for a response. The next heartbeat lists the member's tasks again.
func (m *streamsModel) giveUp(c *modelThread) { c.asked, c.said = nil, false }

// expireMembers replaces crashed members. It also stops members whose sessions have expired because
// they got no response, as clients do.
func (m *streamsModel) expireMembers() {
	for i, c := range m.members {
		if m.now.Sub(c.heard) < m.config.StreamsSessionTimeout-time.Second {
			continue
		}
		c.owned, c.told, c.epoch = taskSet{}, nil, 0
		if c.crashed {
			m.members[i] = m.newMember()
		}
		c.heard = m.now
		m.giveUp(c)
	}
}

func (m *streamsModel) changeTopics() {
	names := []string{"t", "u"}
	name := names[m.rng.IntN(len(names))]
	switch _, exists := m.topics.ids[name]; {
	case !exists:
		m.topics.create(name, 1+m.rng.Int32N(5))
	case m.rng.IntN(2) == 0:
		m.topics.remove(name)
	default:
		m.topics.partitions[name] += m.rng.Int32N(2)
		m.topics.version++
		// An administrator deletes the internal topics, which have the wrong number of partitions
		// now.
		delete(m.topics.ids, "g-repartition")
		delete(m.topics.ids, "g-changelog")
	}
}

// check checks the invariants for all members that are in the group with their current epoch.
func (m *streamsModel) check() {
	g := m.leader.streams["g"]
	running := map[streams.Task]string{}
	inProcess := map[string]string{}
	for _, c := range m.members {
		if g == nil || g.members[c.id] == nil || c.epoch != g.members[c.id].epoch {
			continue
		}
		for kind, partitions := range c.owned {
			for _, p := range partitions {
				task := streams.Task{Subtopology: kind.subtopology, Partition: p}
				if other := running[task]; other != "" && kind.role == activeTask {
					m.t.Fatalf("task %v is run by %s and %s", task, other, c.id)
				}
				if kind.role == activeTask {
					running[task] = c.id
				}
				key := fmt.Sprint(c.process, task)
				if other := inProcess[key]; other != "" {
					m.t.Fatalf("process %s has task %v twice, at %s and %s", c.process, task, other, c.id)
				}
				inProcess[key] = c.id
			}
		}
	}
	roundTrip(m.t, m.state)
	if g != nil && m.leader.writing["g"] == 0 {
		live := &State{groups: map[string]*stored{"g": {streams: g.streamsState}}}
		durable := &State{groups: map[string]*stored{"g": {streams: m.state.groups["g"].streams}}}
		if !bytes.Equal(live.Snapshot(), durable.Snapshot()) {
			m.t.Fatal("with nothing on its way the leader's memory differs from what is durable")
		}
	}
}

// rest stops the events and checks the final assignment.
func (m *streamsModel) rest() {
	m.release()
	for _, name := range []string{"t", "u"} {
		if _, exists := m.topics.ids[name]; !exists {
			m.topics.create(name, 2)
		}
	}
	delete(m.topics.ids, "g-repartition")
	delete(m.topics.ids, "g-changelog")
	m.topics.version++
	for range 40 {
		m.advance(3 * time.Second)
		for i, c := range m.members {
			if c.crashed {
				m.members[i] = m.newMember()
				continue
			}
			if c.asked != nil {
				m.giveUp(c)
			}
			c.beat()
			c.applyAssignment()
			c.heard = m.now
		}
	}
	m.check()
	g := m.leader.streams["g"]
	if got := g.stateName(); got != consumerStable || len(g.members) != len(m.members) {
		for id, member := range sorted(g.members) {
			m.t.Logf("%s: epoch %d state %d assigned %d revoking %d", id, member.epoch, member.state,
				member.assigned.partitions().count(), member.revoking.partitions().count())
		}
		m.t.Fatalf("the group does not come to rest: %s, %d alive", m.streamsState(), len(m.members))
	}
	active, standby := 0, 0
	processes := map[string]bool{}
	for _, c := range m.members {
		processes[c.process] = true
		active += len(tasksOf(c.owned, activeTask))
		standby += len(tasksOf(c.owned, standbyTask))
	}
	tasks := int(max(m.topics.partitions["t"], m.topics.partitions["u"]))
	copies := 0
	if len(processes) > 1 {
		copies = tasks
	}
	if active != 2*tasks || standby != copies {
		m.t.Fatalf("%d active and %d standby tasks, want %d and %d", active, standby, 2*tasks, copies)
	}
}
