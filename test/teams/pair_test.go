//go:build e2e

package teams

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

// The phases of a pair: team A has its rights in the early one, and none in the late one.
const (
	early = "early"
	late  = "late"
)

// The values of records begin with these words, and go on with the phase in which they were sent.
const (
	secret = "secret-of-b/"
	fromA  = "from-a/"
)

// pair is a team A and a team B. The names of their topics and groups begin with their prefixes.
type pair struct {
	t      *testing.T
	ctx    context.Context //nolint:containedctx // of one test
	node   *node
	random *rand.Rand
	a, b   string // the prefixes; the users have these names, too
	rights rights // that team A has now
	had    rights // that it had in the early phase
	// allGroups says that team A has all rights on B's groups as well, as with an ACL for '*'.
	allGroups bool
	phase     string

	client *kgo.Client // of the administrator, like admin and queues
	admin  *kadm.Client
	queues *queue.Queues
	teamB  *queue.Queues
	teamA  *frontEnds
	before map[string]string // what describeB returned at the start
	sent   int               // secrets in each of B's topics
	worked int               // secrets that B has received from its queue pay
	serial int               // makes names unique
}

// Team B's topics, without its prefix.
const (
	pay     = "pay"      // a queue with a worker
	payDead = "pay.dead" // its dead letters
	brief   = "brief"    // a queue with a time to live
	idle    = "idle"     // a queue without groups, which keeps everything
	stream  = "log"
	missing = "new" // does not exist
)

func newPair(t *testing.T, n *node, number int, r rights, random *rand.Rand) *pair {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	t.Cleanup(cancel)
	p := &pair{
		t: t, ctx: ctx, node: n, random: random, a: fmt.Sprintf("a%d-", number), b: fmt.Sprintf("b%d-", number),
		rights: r, had: r, allGroups: random.IntN(2) == 0,
	}
	p.client = dial(t, n.admin)
	p.admin, p.queues = kadm.NewClient(p.client), queue.New(p.client)
	for _, team := range []string{p.a, p.b} {
		users, err := p.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: team, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
		must(t, err)
		must(t, users.Error())
		p.allow(kadm.NewACLs().Topics(team).Groups(team).Allow("User:" + team).Operations(kmsg.ACLOperationAll))
	}
	if len(r) > 0 {
		p.allow(p.foreignRights().Operations(r...))
	}
	if p.allGroups {
		p.allow(kadm.NewACLs().Groups(p.b).Allow("User:" + p.a).Operations(kmsg.ACLOperationAll))
	}
	p.teamB, p.teamA = queue.New(dial(t, n.kafka, login(p.b))), newFrontEnds(p)
	p.createTopics()
	p.before = p.describeB()
	return p
}

func (p *pair) foreignRights() *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(p.b).Allow("User:" + p.a)
}

func (p *pair) allow(acls *kadm.ACLBuilder) {
	results, err := p.admin.CreateACLs(p.ctx, acls.ResourcePatternType(kadm.ACLPatternPrefixed))
	must(p.t, err)
	for _, r := range results {
		must(p.t, r.Err)
	}
}

// revoke takes all rights on team B's topics away from team A, with Kafka's requests. A right that team A's
// groups need can be removed only after it is denied.
func (p *pair) revoke() {
	p.allow(kadm.NewACLs().Topics(p.b).Deny("User:" + p.a).Operations(kmsg.ACLOperationAll))
	results, err := p.admin.DeleteACLs(p.ctx, p.foreignRights().AllowHosts().Deny("User:"+p.a).DenyHosts().
		Operations().ResourcePatternType(kadm.ACLPatternPrefixed))
	must(p.t, err)
	for _, r := range results {
		must(p.t, r.Err)
	}
	p.rights = nil
}

// createTopics creates the topics of both teams. One of A's queues is the administrator's work, so
// its dead letters are written with the administrator's rights.
func (p *pair) createTopics() {
	for _, c := range []struct {
		by   *queue.Queues
		spec queue.Spec
	}{
		{p.teamB, queue.Spec{Name: p.b + pay}},
		{p.teamB, queue.Spec{Name: p.b + brief, TTL: time.Second, NoDeadLetters: true}},
		{p.teamA.queues, queue.Spec{Name: p.a + "own"}},
		{p.queues, queue.Spec{Name: p.a + "given"}},
	} {
		_, err := c.by.Create(p.ctx, c.spec)
		must(p.t, err)
	}
	for name, policy := range map[string]string{idle: "ack", stream: "delete"} {
		_, err := p.admin.CreateTopic(p.ctx, 1, 1, map[string]*string{"cleanup.policy": &policy}, p.b+name)
		must(p.t, err)
	}
}

// sendSecrets sends one record to each topic of team B.
func (p *pair) sendSecrets() {
	p.sent++
	for _, name := range []string{pay, brief, idle, stream} {
		must(p.t, p.teamB.Send(p.ctx, p.b+name, &kgo.Record{Value: fmt.Append(nil, secret, p.phase, "/", p.sent)}).FirstErr())
	}
}

// administer does what an administrator may be asked to do with team A's queues. It may fail.
func (p *pair) administer() {
	for _, name := range []string{"own", "given"} {
		_, _ = p.queues.Create(p.ctx, queue.Spec{Name: p.a + name, IfNotExists: true})
		_, _ = p.queues.Redrive(p.ctx, p.a+name+".dead", queue.RedriveOptions{Own: true})
	}
	_, _ = p.queues.Create(p.ctx, queue.Spec{Name: p.a + "routed", IfNotExists: true, Groups: []string{p.a + "routed", p.unique()}})
	if p.phase == late {
		_, _ = p.queues.Delete(p.ctx, p.a+"routed", true)
	}
}

// eventually repeats an attempt until it succeeds.
func (p *pair) eventually(attempt func() error) {
	p.t.Helper()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if p.t.Failed() || time.Now().After(deadline) {
			p.t.Fatalf("%s: %v", p.phase, err)
		}
	}
}
