package bubble

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"balsa/server/partition"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/process"
)

// healer ends a fault, and reports whether it has had an effect.
type healer = func() (fired bool)

// Inflict implements director.Cluster.
func (w *World) Inflict(s plan.Step, nodes []int32) healer {
	random := rand.New(rand.NewPCG(s.Seed, 1)) //nolint:gosec // must be repeatable
	var healers []healer
	if hinders(s) {
		healers = append(healers, then(false, w.hindrance.count()))
	}
	for _, id := range nodes {
		healers = append(healers, w.inflictOnNode(s, w.node(id), random), then(false, w.node(id).harm.begin(s.Kind)))
	}
	w.mu.Lock()
	clients := w.clients[s.Topic]
	w.mu.Unlock()
	if len(nodes) == 0 && len(clients) > 0 {
		m := clients[random.IntN(len(clients))]
		w.Note("the client is %s of %s", m.name, s.Topic)
		healers = append(healers, w.inflict(s, m, random))
	}
	return func() (fired bool) {
		for _, heal := range healers {
			fired = heal() || fired
		}
		return fired
	}
}

// then returns a healer that calls heal.
func then(fired bool, heal ...func()) healer {
	return func() bool {
		for _, f := range heal {
			f()
		}
		return fired
	}
}

func counting(heal func() int64) healer { return func() bool { return heal() > 0 } }

func (w *World) inflictOnNode(s plan.Step, n *node, random *rand.Rand) healer {
	if s.Kind == plan.LoseObjects {
		return w.archive.lose(s.Lost, s.Seed)
	}
	if s.Kind.IsStoreFault() {
		return counting(w.archive.bucket.Inflict(n.id, s.Kind, s.Value))
	}
	switch s.Kind {
	case plan.Restart:
		release := n.hold()
		return then(n.terminate(), release)
	case plan.SlowDisk:
		return counting(n.disk.Slow(time.Duration(s.Value)))
	case plan.FailDisk:
		return counting(n.disk.Fail(int(s.Value)))
	case plan.FullDisk:
		reserve := n.disk.Size / 20
		return counting(n.disk.Fill(reserve * s.Value / 100))
	case plan.DropAnswers:
		kafka := w.network.DropAnswers(netip.AddrPortFrom(n.ip, kafkaPort), float64(s.Value)/100)
		sqs := w.network.DropAnswers(netip.AddrPortFrom(n.ip, sqsPort), float64(s.Value)/100)
		amqp := w.network.DropAnswers(netip.AddrPortFrom(n.ip, amqpPort), float64(s.Value)/100)
		return func() bool { return kafka()+sqs()+amqp() > 0 }
	case plan.LoseDisk:
		release := n.hold()
		n.end(n.process(), true)
		if w.plan.Has(plan.OldMachine) {
			w.keepOldMachine(n)
		}
		n.disk.Wipe()
		n.boots.Add(1)
		return then(true, release, n.comeBack(s))
	case plan.WrongDirectory, plan.OlderDirectory:
		return n.goAstray(s.Kind)
	case plan.EmptyMetadata:
		return n.emptyMetadata()
	case plan.ForgottenSettings, plan.MistypedSettings, plan.InvalidSettings:
		return n.slip(s.Kind)
	case plan.TakeImage:
		w.whileStill(func() { n.image.Store(n.copyDisk("image")) })
		return then(true)
	case plan.HangDisk:
		return counting(n.disk.Slow(s.For))
	case plan.OldMachine:
		return w.bootOldMachine(n)
	case plan.Damage:
		topic, release := w.topic(s.Topic), n.hold()
		n.end(n.process(), false)
		return then(topic != nil && n.damage(hex.EncodeToString(topic.ID[:])), release)
	}
	return w.inflict(s, &n.machine, random)
}

// damage overwrites the checkpoints of a topic's replicas, and reports whether there is one.
func (n *node) damage(topic string) (damaged bool) {
	files := n.disk.Files()
	dirs, _ := files.ReadDir(partition.LogsDir)
	for _, dir := range dirs {
		if f, err := files.OpenFile(path.Join(partition.LogsDir, dir, "checkpoint"), false); err == nil && strings.HasPrefix(dir, topic) {
			_, err = f.WriteAt([]byte("damaged"), 8)
			damaged = err == nil && f.Sync() == nil
		}
	}
	return damaged
}

// inflict begins a fault that any machine can have.
func (w *World) inflict(s plan.Step, m *machine, random *rand.Rand) healer {
	switch value := time.Duration(s.Value); s.Kind {
	case plan.Kill, plan.PowerCut:
		release := m.hold()
		return then(m.end(m.process(), s.Kind == plan.PowerCut), release)
	case plan.Pause:
		if in := m.process(); in != nil && in.Pause() {
			return then(true, in.Resume)
		}
		return then(false)
	case plan.Busy:
		return then(true, m.addLoad(&process.Busy{Longest: value}))
	case plan.Stall, plan.StallRequests, plan.StallProposals, plan.StallFetches, plan.StallAppends:
		var fired atomic.Bool
		heal := m.addLoad(process.NewStalls(stalledFunctions(s), value, func(function string, d time.Duration) {
			fired.Store(true)
			w.writeLine(m.name, fmt.Sprintf("DEBUG stalls for %v in %s\n", d, function))
		}))
		return func() bool { return then(fired.Load(), heal)() }
	case plan.Reset:
		return then(w.network.Reset(m.ip, float64(s.Value)/100) > 0)
	case plan.Silence:
		return then(w.network.Silence(m.ip, float64(s.Value)/100) > 0)
	case plan.ClockJump:
		m.skew.Add(s.Value)
		return then(true, func() { m.skew.Add(-s.Value) })
	case plan.ClockDrift:
		return then(true, drift(m, value, s.For))
	}
	return w.disturbLinks(s, m, random)
}

// stalledFunctions chooses the functions of a step. Only those of plan.Stall hold up elections, so
// terms pass while the others stall.
func stalledFunctions(s plan.Step) process.Choice {
	const rest = 20 * time.Millisecond
	switch s.Kind {
	case plan.StallProposals: // every produce passes this lock, and no change of the metadata does
		return process.Choice{OneIn: 1, Among: []string{"balsa/server/queue/delivery.(*waitingFetches).postpone"}}
	case plan.StallFetches:
		return process.Choice{OneIn: 1, Among: []string{"balsa/server/queue/delivery.(*acquisition)."}}
	case plan.StallAppends:
		return process.Choice{OneIn: 1, CallsOneIn: 2, Among: []string{"github.com/hashicorp/raft.(*Raft).replicateTo"}}
	case plan.StallRequests:
		packages := []string{"partition", "delivery", "handler", "coordinator"}
		return process.Choice{Seed: s.Seed, OneIn: 3, Rest: rest, Among: []string{"balsa/server/" + packages[s.Seed%uint64(len(packages))] + "."}}
	}
	return process.Choice{Seed: s.Seed, OneIn: 24, Rest: rest, Among: []string{
		"balsa/log.", "balsa/log/journal.", "balsa/raft", "balsa/server", "balsa/protocol", "balsa/internal", "github.com/hashicorp/raft",
	}}
}

// drift lets a clock run apart, until heal sets it right.
func drift(m *machine, distance, during time.Duration) (heal func()) {
	const steps = 20
	drifted := make(chan struct{})
	go func() {
		defer close(drifted)
		for range steps {
			m.skew.Add(int64(distance / steps))
			time.Sleep(during / steps)
		}
	}()
	return func() {
		<-drifted
		m.skew.Add(-int64(distance / steps * steps))
	}
}

// disturbLinks cuts or delays the links between a machine and the nodes.
func (w *World) disturbLinks(s plan.Step, m *machine, random *rand.Rand) healer {
	others := slices.DeleteFunc(slices.Clone(w.memberNodes()), func(n *node) bool { return n.ip == m.ip })
	if s.Kind == plan.CutLink || s.Kind == plan.Delay && random.IntN(2) == 0 {
		others = others[random.IntN(len(others)):][:1]
	}
	var heal []func()
	if len(others) == 1 && s.Target != plan.Client {
		heal = append(heal, others[0].harm.begin(s.Kind))
	}
	for _, n := range others {
		if s.Kind == plan.Delay {
			heal = append(heal, w.network.Delay(m.ip, n.ip, time.Duration(s.Value)))
			continue
		}
		if s.Kind != plan.CutIn {
			heal = append(heal, w.network.Cut(m.ip, n.ip))
		}
		if s.Kind != plan.CutOut {
			heal = append(heal, w.network.Cut(n.ip, m.ip))
		}
	}
	return then(m.process() != nil, heal...)
}

// hasDiskFaults reports whether a broker may have a reason to end with an error.
func (w *World) hasDiskFaults() bool {
	return w.plan.Has(plan.FailDisk) || w.plan.Has(plan.FullDisk)
}

// keepDistance delays the links between all nodes, also those that the plan adds, for the whole run.
func (w *World) keepDistance() {
	nodes := int32(w.plan.Nodes)
	for _, s := range w.plan.Steps {
		if s.Kind == plan.AddNode {
			nodes++
		}
	}
	for from := range nodes {
		for to := range nodes {
			if from != to {
				w.network.Delay(nodeIP(from+1), nodeIP(to+1), w.plan.Settings.Distance)
			}
		}
	}
}
