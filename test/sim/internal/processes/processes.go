// Package processes runs a plan against real processes. They show what the simulation cannot: the
// kernel, sendfile, and a power cut under bbolt's files. The network and the clocks have no faults here.
package processes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/internal/check"
	"balsa/test/internal/distance"
	"balsa/test/internal/history"
	"balsa/test/internal/lossy"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// cluster implements director.Cluster.
type cluster struct {
	*director.Director
	dir     director.Dir
	lossyFS string // empty: the disks are plain directories
	out     *os.File
	harness *harness.Cluster
	admin   *kadm.Client

	ran atomic.Int64 // clients

	mu      sync.Mutex // guards the fields below, and harness
	nodes   []*node    // also removed ones
	clients []*client
}

// Run runs the plan in dir with a binary of balsa, and writes the result there. lossyFS is a program
// from lossy.Build, or empty.
func Run(ctx context.Context, dir director.Dir, binary, lossyFS string) (err error) {
	p, err := dir.ReadPlan()
	if err != nil {
		return err
	}
	c := &cluster{dir: dir}
	if p.Has(plan.PowerCut) || p.Has(plan.SlowDisk) || p.Has(plan.FailDisk) {
		c.lossyFS = lossyFS // the other plans use the kernel's own file system
	}
	env := &work.Env{Plan: p, History: history.New(), Cluster: c}
	c.Director = &director.Director{Env: env, Cluster: c}
	if c.out, err = os.Create(dir.LogFile()); err != nil {
		return err
	}
	defer c.out.Close()
	options := harness.Options{Binary: binary, Dir: string(dir), Nodes: p.Nodes, SQS: true}
	if p.Settings.Distance > 0 {
		network := distance.New()
		defer network.Close()
		network.Set(distance.Layout{RoundTrip: 2 * p.Settings.Distance})
		options.Prepare = network.Separate
	}
	if c.harness, err = harness.New(options); err != nil {
		return err
	}
	stop := sync.OnceFunc(c.close)
	defer stop()
	for _, n := range c.harness.Nodes {
		if err := c.add(n); err != nil {
			return err
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.harness.Addresses()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	c.admin = kadm.NewClient(client)
	c.Director.Run(ctx)
	stop() // it reports a node that has ended by itself
	result := c.Result()
	result.Duration = env.History.Now()
	return dir.WriteResult(result, env.History)
}

// add starts a node with the settings of the plan.
func (c *cluster) add(h *harness.Node) error {
	ports, err := harness.FreePorts(1)
	if err != nil {
		return err
	}
	n := &node{Node: h, cluster: c, admin: fmt.Sprint("127.0.0.1:", ports[0])}
	dir := filepath.Join(c.dir.Disks(), fmt.Sprint(h.ID))
	if n.DataDir = dir; c.lossyFS != "" {
		if n.disk, err = lossy.New(c.lossyFS, dir); err == nil {
			n.DataDir = n.disk.DataDir()
		} else if n.disk = nil; !errors.Is(err, lossy.ErrUnavailable) || testenv.Strict() {
			return err
		}
	}
	n.Argv[slices.Index(n.Argv, "--data-dir")+1] = n.DataDir
	n.Argv = append(append(n.Argv, "--admin-listen", n.admin), flags(c.Env.Plan, n.ID)...)
	c.nodes = append(c.nodes, n)
	n.hold()()
	return nil
}

// flags returns the settings of work.BrokerConfig.
func flags(p *plan.Plan, node int32) []string {
	c := work.BrokerConfig(p, node)
	flags := []string{
		fmt.Sprint("--auto-create-topics=", c.AutoCreate),
		fmt.Sprint("--log-retention-check=", c.RetentionCheck),
		fmt.Sprint("--log-cleaner-backoff=", c.CleanerBackoff),
		fmt.Sprint("--log-cleaner-dedupe-buffer=", c.CleanerBuffer),
		fmt.Sprint("--group-min-session-timeout=", c.MinSessionTimeout),
		fmt.Sprint("--group-consumer-session-timeout=", c.ConsumerSession),
		fmt.Sprint("--group-consumer-heartbeat-interval=", c.ConsumerHeartbeat),
	}
	if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.When == plan.Compacting }) {
		flags = append(flags, "--log-cleaner-io-max-bytes-per-second=1500000") // so that Await can meet a compaction
	}
	if c.Rack != "" {
		flags = append(flags, "--rack="+c.Rack, "--replica-selector-class="+c.ReplicaSelector)
	}
	return flags
}

func (c *cluster) close() {
	for _, n := range c.all() {
		n.hold()
		n.kill()
		if n.disk != nil {
			n.disk.Unmount()
		}
	}
}

func (c *cluster) all() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

// must reports an error of the test's own machinery as a violation, so that the run fails.
func (c *cluster) must(err error) {
	if err != nil {
		c.Violate(check.Crash, "%v", err)
	}
}

func (c *cluster) Note(format string, args ...any) {
	fmt.Fprintf(c.out, "%10.6f %s %s\n", c.Env.History.Now().Seconds(), time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (c *cluster) Nodes() (nodes []work.Node) {
	for _, n := range c.all() {
		if !n.removed.Load() {
			nodes = append(nodes, work.Node{ID: n.ID, Kafka: n.Address, SQS: n.SQS, Admin: n.admin})
		}
	}
	return nodes
}

func (c *cluster) Acknowledged(*history.Event) {}

func (c *cluster) Asks(int32, [16]byte, int32) (refused func()) { return func() {} }

func (c *cluster) Replicas(topic string, partition int32) []int32 {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	metadata, _ := c.admin.Metadata(ctx, topic) // without an answer a fault hits any node
	p := metadata.Topics[topic].Partitions[partition]
	p.Replicas = slices.Clone(p.Replicas)
	if i := slices.Index(p.Replicas, p.Leader); i > 0 {
		p.Replicas[0], p.Replicas[i] = p.Replicas[i], p.Replicas[0]
	}
	return p.Replicas
}

func (c *cluster) AddNode() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, err := c.harness.Join()
	if err != nil {
		return err
	}
	return c.add(n)
}

func (c *cluster) RemoveNode(id int32) {
	n := c.all()[id-1]
	n.removed.Store(true)
	n.hold()
	n.kill()
}
