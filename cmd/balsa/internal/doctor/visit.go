package doctor

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/tagged"
)

// examination is what a client sees of a cluster.
type examination struct {
	user    string   // as whom the client connects; empty: without a user
	profile string   // the one in use; may be empty
	tls     bool     // the client uses TLS
	seeds   []*visit // at the addresses that the user has given

	// All below is empty if no seed address has a broker that serves the user.
	cluster  operator.Health
	nodes    []examinedNode // by id
	former   []examinedNode // as an isolated node had named them; kept only to be closed
	idle     []idleGroup
	moreIdle bool // there may be more of them
	queues   []queue.Info
	acls     []acl.Binding
	names    operator.QueueNames // for findings; their remedies name topics, which need no --vhost
}

// examinedNode is a node of the cluster, as the metadata has it and as it answers.
type examinedNode struct {
	id      int32
	address string // that it advertises
	down    string // why the cluster takes it for down; empty: it is alive
	visit   *visit // at address

	seen         nodestate.State
	unregistered bool
}

// visit is what a client meets at an address.
type visit struct {
	address string
	here    bool        // the address leads to this machine
	silent  error       // why the client cannot connect
	refused error       // why the broker that answers does not serve the user
	client  *kgo.Client // nil after an error
	checkup
}

// checkup is what a broker tells about itself.
type checkup struct {
	health    *protocol.Health // nil: it does not tell
	ahead     time.Duration    // of its clock before the one here; negative: behind
	disks     []kmsg.DescribeLogDirsResponseDir
	forbidden bool   // the user may not ask for disks and health
	release   string // such as "Kafka v4.1"; empty: unknown
	balsa     bool
	isolated  bool             // it has no contact with a majority of the cluster
	withdrawn bool             // that is because of its disk
	supported map[string]int16 // the highest levels of features
	finalized map[string]int16 // the levels that the cluster uses

	knowsOwners      bool // it enforces ACLs, and has told ownerProblems
	ownerProblems    []protocol.OwnerProblem
	scheduleProblems []protocol.ScheduleProblem
}

// served says whether the client can use the address.
func (v *visit) served() bool { return v.client != nil }

// starts says whether the node at the address has said that it is starting.
func (v *visit) starts() bool { return errors.Is(v.silent, kafkaerr.ErrIsolated) }

// doctorHurry divides the time of a request. A doctor who waits for nodes that do not answer should
// still be quick.
const doctorHurry = 5

// How often a request is sent again, and how long after an error.
const (
	doctorRetries = 5
	doctorBackoff = 20 * time.Millisecond
)

// examine visits the addresses that the user has given, and then all nodes of the cluster.
func (c *Cmd) examine(ctx context.Context) (*examination, error) {
	if c.Timeout <= 0 {
		return nil, cli.Usagef("for example --timeout 10s", "--timeout must be positive")
	}
	id, err := c.Identity()
	if err != nil {
		return nil, err
	}
	seeds, err := connect.Addresses(id.Brokers)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	hurried := c.Connection
	hurried.Timeout /= doctorHurry
	hurried.Observer = true
	v := visitor{&hurried, id, connect.Connector{TLS: id.TLS, Login: id.LogsIn(), Observer: true}}
	e := &examination{user: id.User, profile: id.Profile, tls: id.TLS != nil, seeds: v.all(limited, seeds)}
	defer e.close()
	i := slices.IndexFunc(e.seeds, func(v *visit) bool { return v.served() && !v.isolated })
	if i < 0 {
		i = slices.IndexFunc(e.seeds, (*visit).served)
	}
	if i >= 0 {
		err = e.enter(limited, &v, e.seeds[i].client)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return e, err
}

// enter reads the metadata and visits the nodes in it.
func (e *examination) enter(ctx context.Context, v *visitor, client *kgo.Client) error {
	cluster := v.Operator(client)
	// This broker answers. The client itself might ask one whose address is wrong.
	health, err := cluster.Survey(ctx, client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	e.cluster = *health
	var addresses []string
	for _, node := range health.Nodes {
		e.nodes = append(e.nodes, examinedNode{
			id: node.ID, address: node.Address, down: node.State, seen: node.Seen, unregistered: !node.Registered(),
		})
		addresses = append(addresses, node.Address)
	}
	for i, visit := range v.all(ctx, addresses) {
		e.nodes[i].visit = visit
	}
	if health.Isolated {
		return e.enterElsewhere(ctx, v)
	}
	var reports []*protocol.Health
	for _, c := range e.checkups() {
		reports = append(reports, c.health)
	}
	e.cluster.CountHidden(reports)
	e.acls, _ = cluster.ACLs(ctx) // the cluster may have none, or hide them
	e.idle, err = findIdleGroups(ctx, cluster, queue.New(client))
	e.moreIdle = err != nil
	if err == nil { // a node that does not tell its groups would make List wait
		e.queues, _ = queue.New(client).List(ctx) // Kafka may have no share groups
	}
	var named []string
	for _, q := range e.queues {
		named = append(named, q.Name)
	}
	for _, g := range e.idle {
		named = append(named, g.name)
	}
	e.names = cluster.QueueNames(ctx, named...)
	return nil
}

// enterElsewhere begins again at a node that is not isolated, if one has answered.
func (e *examination) enterElsewhere(ctx context.Context, v *visitor) error {
	i := slices.IndexFunc(e.nodes, func(n examinedNode) bool { return n.visit.served() && !n.visit.isolated })
	if i < 0 || e.former != nil {
		e.moreIdle = true
		return nil
	}
	e.former, e.nodes = e.nodes, nil
	return e.enter(ctx, v, e.former[i].visit.client)
}

func (e *examination) close() {
	for _, v := range e.seeds {
		v.close()
	}
	for _, n := range slices.Concat(e.nodes, e.former) {
		n.visit.close()
	}
}

func (v *visit) close() {
	if v.client != nil {
		v.client.Close()
	}
}

// visitor connects to addresses as the user would.
type visitor struct {
	*connect.Connection
	id  *connect.Identity
	how connect.Connector
}

// all visits all addresses at once, and returns the visits in their order.
func (v *visitor) all(ctx context.Context, addresses []string) []*visit {
	visits := make([]*visit, len(addresses))
	var wait sync.WaitGroup
	for i, address := range addresses {
		wait.Go(func() { visits[i] = v.visit(ctx, address) })
	}
	wait.Wait()
	return visits
}

func (v *visitor) visit(ctx context.Context, address string) *visit {
	found := &visit{address: address}
	knock, cancel := context.WithTimeout(ctx, v.Timeout)
	defer cancel()
	conn, err := v.how.Connect(knock, address)
	if err != nil {
		found.silent = err
		return found
	}
	found.here = leadsHere(conn)
	_ = conn.Close()
	only := *v.id
	only.Brokers = []string{address}
	// Nodes that are down are a result here, so the client should not wait for them.
	backoff := kgo.RetryBackoffFn(func(int) time.Duration { return doctorBackoff })
	if found.client, found.refused = v.DialUser(ctx, &only, backoff, kgo.RequestRetries(doctorRetries)); found.refused != nil {
		found.client = nil
		return found
	}
	found.ask(ctx, found.client.SeedBrokers()[0])
	return found
}

// leadsHere says whether both ends of a connection are on this machine.
func leadsHere(conn net.Conn) bool {
	there, ok := conn.RemoteAddr().(*net.TCPAddr)
	here, also := conn.LocalAddr().(*net.TCPAddr)
	return ok && also && (there.IP.IsLoopback() || there.IP.Equal(here.IP))
}

// ask fills the checkup. Fields that the broker does not answer stay empty.
func (c *checkup) ask(ctx context.Context, broker *kgo.Broker) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "balsa-cli", "1" // Kafka refuses empty ones
	if answer, err := versions.RequestWith(ctx, broker); err == nil && answer.ErrorCode == 0 {
		c.learnRelease(answer)
		c.isolated = kafkaerr.IsUnconfirmed(&answer.UnknownTags)
		c.withdrawn = kafkaerr.WhyUnavailable(&answer.UnknownTags) != ""
	}
	if c.withdrawn { // its answer might wait for its disk
		return
	}
	request := kmsg.NewPtrDescribeLogDirsRequest()
	request.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	request.UnknownTags.Set(tagged.WantHealth, nil)
	request.UnknownTags.Set(tagged.WantOwnerProblems, nil)
	sent := time.Now()
	answer, err := request.RequestWith(ctx, broker)
	if err != nil {
		return
	}
	c.disks, c.forbidden = answer.Dirs, answer.ErrorCode == kerr.ClusterAuthorizationFailed.Code
	c.ownerProblems, c.knowsOwners = protocol.OwnerProblemsTag(&answer.UnknownTags)
	c.scheduleProblems = protocol.ScheduleProblemsTag(&answer.UnknownTags)
	if c.health = protocol.HealthTag(&answer.UnknownTags); c.health != nil {
		c.ahead = clockAhead(c.health.Now, sent, time.Now())
		c.balsa, c.release = true, "balsa "+c.health.Version
	}
}

// clockAhead returns how far the clock of a broker is ahead at least, if it showed now at some time
// between sent and received.
func clockAhead(now, sent, received time.Time) time.Duration {
	switch {
	case now.Before(sent):
		return now.Sub(sent)
	case now.After(received):
		return now.Sub(received)
	}
	return 0
}

func (c *checkup) learnRelease(answer *kmsg.ApiVersionsResponse) {
	c.supported, c.finalized = map[string]int16{}, map[string]int16{}
	for _, f := range answer.SupportedFeatures {
		c.supported[f.Name] = f.MaxVersion
	}
	for _, f := range answer.FinalizedFeatures {
		c.finalized[f.Name] = f.MaxVersionLevel
	}
	if _, c.balsa = c.supported["queue.version"]; !c.balsa { // Kafka has no such feature
		guess := kversion.FromApiVersionsResponse(answer).VersionGuess()
		if strings.HasPrefix(guess, "v") || strings.HasPrefix(guess, "at least") { // else it is another program
			c.release = "Kafka " + guess
		}
	}
}
