//go:build e2e

package teams

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"balsa/test/fixture"
	"balsa/test/harness"
)

var seed = flag.Uint64("seed", 1, "of the order and the targets of team A's actions")

// waitTimeout limits every wait. No test measures time with it.
const waitTimeout = 2 * time.Minute

// The operations that an ACL can allow on a topic.
const (
	read            = kmsg.ACLOperationRead
	write           = kmsg.ACLOperationWrite
	create          = kmsg.ACLOperationCreate
	remove          = kmsg.ACLOperationDelete
	alter           = kmsg.ACLOperationAlter
	describe        = kmsg.ACLOperationDescribe
	describeConfigs = kmsg.ACLOperationDescribeConfigs
	alterConfigs    = kmsg.ACLOperationAlterConfigs
)

// rights are the operations that team A may run on team B's topics.
type rights []kmsg.ACLOperation

func (r rights) has(anyOf ...kmsg.ACLOperation) bool {
	return slices.ContainsFunc(anyOf, func(op kmsg.ACLOperation) bool { return slices.Contains(r, op) })
}

func (r rights) String() string {
	if len(r) == 0 {
		return "none"
	}
	names := make([]string, len(r))
	for i, op := range r {
		names[i] = strings.ToLower(op.String())
	}
	return strings.Join(names, "+")
}

// subsets returns every subset of the rights, except those that name a right which they imply
// anyway.
func subsets() (all []rights) {
	operations := rights{read, write, create, remove, alter, describe, describeConfigs, alterConfigs}
	for bits := range 1 << len(operations) {
		var r rights
		for i, op := range operations {
			if bits>>i&1 == 1 {
				r = append(r, op)
			}
		}
		if !(r.has(describe) && r.has(read, write, remove, alter)) && !(r.has(describeConfigs) && r.has(alterConfigs)) {
			all = append(all, r)
		}
	}
	return all
}

// node is the broker, with the addresses of its front ends.
type node struct {
	binary string
	admin  string // for Kafka clients without a user, who are super users
	kafka  string // for Kafka clients with a password
	sqs    string
	amqp   string
	web    string // the admin port
}

func startNode(t *testing.T) *node {
	t.Helper()
	dir := t.TempDir()
	binary, err := harness.Build(dir)
	must(t, err)
	ports, err := harness.FreePorts(3)
	must(t, err)
	n := &node{binary: binary, kafka: fmt.Sprint("127.0.0.1:", ports[0]), web: fmt.Sprint("127.0.0.1:", ports[1])}
	n.amqp = fmt.Sprint("127.0.0.1:", ports[2])
	fixture.Start(t, harness.Options{Binary: binary, Dir: dir, Nodes: 1, SQS: true, Command: func(h *harness.Node) []string {
		n.admin, n.sqs = h.Address, h.SQS
		return []string{
			binary, "server", "--data-dir", h.DataDir, "--log-level", "error", "--group-initial-rebalance-delay", "0s",
			"--listeners", "PLAINTEXT://" + n.admin + " SASL_PLAINTEXT://" + n.kafka, "--sasl-mechanisms", "SCRAM-SHA-256",
			"--authorize", "--super-users", "User:ANONYMOUS", "--sqs-listen", n.sqs, "--admin-listen", n.web,
			"--amqp-listen", n.amqp,
		}
	}})
	return n
}

// pairsAtOnce is how many pairs of teams use the node at the same time. Each mostly waits.
const pairsAtOnce = 34

func TestTeams(t *testing.T) {
	n := startNode(t)
	var pairs errgroup.Group
	pairs.SetLimit(pairsAtOnce)
	for i, r := range subsets() {
		if testing.Short() && len(r) > 1 {
			continue
		}
		pairs.Go(func() error {
			t.Run(r.String(), func(t *testing.T) { newPair(t, n, i, r, rand.New(rand.NewPCG(*seed, uint64(i)))).play() })
			return nil
		})
	}
	must(t, pairs.Wait())
}

// play lets team A act with its rights, and once more after they were taken away.
func (p *pair) play() {
	p.round(early)
	p.revoke()
	p.round(late)
}

// round lets team A do each of its actions once, then has the administrator look after A's queues,
// and checks team B's topics.
func (p *pair) round(phase string) {
	p.phase = phase
	p.sendSecrets()
	all := actions()
	p.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	for _, a := range all {
		p.t.Log(phase, a.name)
		a.run(p)
	}
	p.sendSecrets()
	p.workOff()
	p.administer()
	p.checkTeamB()
	p.checkTeamA()
	p.checkSchedules()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
