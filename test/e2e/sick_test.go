//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/log/vfs"
	"balsa/protocol/rules/nodestate"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
)

// sickCluster has three brokers in this process. The disk of the first can be made sick.
type sickCluster struct {
	*testing.T
	brokers   []*server.Server
	kafka     *kgo.Client
	condition atomic.Value // a nodestate.Condition
}

func startSick(t *testing.T) *sickCluster {
	s := &sickCluster{T: t}
	sick := platform.OS()
	sick.FS = vfs.NewFault(sick.FS, s.judge)
	sick.DiskUsage = func(string) (total, usable int64, _ error) {
		if s.condition.Load() == nodestate.Full {
			return 1 << 40, 200 << 20, nil
		}
		return 1 << 40, 1 << 39, nil
	}
	s.brokers = inProcessOn(t, []platform.Platform{sick, platform.OS(), platform.OS()}, func(c *config.Config) {
		c.SQSListen, c.AdminListen, c.AMQPListen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	})
	t.Cleanup(func() { s.condition.Store(nodestate.Healthy) })
	var err error
	s.kafka, err = kgo.NewClient(kgo.SeedBrokers(s.brokers[1].Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	t.Cleanup(s.kafka.Close)
	s.await(1, "created", "topic", "create", "scans", "--partitions", "6")
	eventually(t, "the first node leads", s.leads)
	s.write()
	return s
}

func (s *sickCluster) judge(op vfs.Op) vfs.Verdict {
	if op.Kind != vfs.OpWrite && op.Kind != vfs.OpSync {
		return vfs.Verdict{}
	}
	for s.condition.Load() == nodestate.Hung {
		time.Sleep(10 * time.Millisecond)
	}
	switch s.condition.Load() {
	case nodestate.ReadOnly:
		return vfs.Verdict{Err: syscall.EROFS}
	case nodestate.Slow:
		time.Sleep(750 * time.Millisecond)
	}
	return vfs.Verdict{}
}

// leads reports whether the first node leads any group.
func (s *sickCluster) leads() bool {
	witness := s.brokers[1]
	for _, topic := range witness.Image().Topics() {
		for p := range topic.Partitions {
			if witness.Leader(topic.ID, int32(p)).Leader == 1 {
				return true
			}
		}
	}
	return witness.Controller() == 1
}

func (s *sickCluster) write() {
	for p := range int32(6) {
		must(s.T, s.kafka.ProduceSync(within(s.T), &kgo.Record{Topic: "scans", Partition: p}).FirstErr())
	}
}

// await repeats a command at one broker until it prints want, and returns its output.
func (s *sickCluster) await(broker int, want string, args ...string) (out string) {
	s.Helper()
	defer func() { s.Log(out) }()
	eventually(s.T, fmt.Sprint(args, " prints ", want), func() bool {
		out, _ = execute(s.T, append(args, "--brokers", s.brokers[broker].Addr())...)
		return strings.Contains(out, want)
	})
	return out
}

func TestSickNodeGetsOutOfTheWay(t *testing.T) {
	t.Parallel()
	for _, disk := range []nodestate.Condition{nodestate.Hung, nodestate.ReadOnly, nodestate.Full, nodestate.Slow} {
		t.Run(string(disk), func(t *testing.T) {
			t.Parallel()
			s := startSick(t)
			sick := s.brokers[0]
			waiting, err := net.Dial("tcp", sick.Addr())
			must(t, err)
			defer waiting.Close()
			s.condition.Store(disk)
			eventually(t, "the sick node leads nothing", func() bool { return !s.leads() })
			s.write()
			for broker := range 2 {
				s.await(broker, disk.Problem(1), "cluster", "status")
				if out := s.await(broker, disk.Problem(1), "doctor"); strings.Contains(out, "start the nodes") {
					t.Error("doctor wants a node started")
				}
			}
			s.await(1, "node 1 has a", "cluster", "rebalance", "--leaders-only")
			m := metrics(t, sick.AdminAddr())
			ready := m["balsa_ready{}"] == 1
			if m["balsa_disk_unhealthy{condition="+string(disk)+"}"] != 1 || ready == disk.Broken() {
				t.Errorf("metrics: %v", m)
			}
			status, answer := askSQS(t, sick.SQSAddr(), accessKey{}, "CreateQueue", `{"QueueName":"jobs"}`)
			if status != http.StatusOK || !strings.Contains(fmt.Sprint(answer), sick.SQSAddr()) {
				t.Errorf("SQS at the sick node: %d, %v", status, answer)
			}
			if disk.Broken() {
				must(t, waiting.SetDeadline(time.Now().Add(waitTimeout)))
				if _, err := waiting.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("a client of the sick node gets %v", err)
				}
			}
			s.condition.Store(nodestate.Healthy)
			s.await(0, "  healthy", "cluster", "status")
			eventually(t, "the node leads again", s.leads)
		})
	}
}

func TestDemotedNodeLeadsNothing(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	s.await(0, "node 1 leads nothing", "cluster", "demote", "1")
	s.await(0, "node 1 is demoted, so it cannot lead", "cluster", "rebalance", "--leaders-only")
	s.await(0, "up, demoted", "cluster", "status")
	eventually(t, "the demoted node leads nothing", func() bool { return !s.leads() })
	s.write()
	s.await(0, "may lead again", "cluster", "demote", "1", "--undo")
	eventually(t, "the node leads again", s.leads)
}

func TestFilesAreDeletedUnderANode(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "scans", 1)
	produce(t, client(t, c), "scans", "a")
	n := c.Node(leaderOf(t, c, "scans"))
	replica := filepath.Join(n.DataDir, "logs", topicID(t, c, "scans")+"-0")
	must(t, os.RemoveAll(replica))
	eventually(t, "the replica is rebuilt", func() bool { return strings.Contains(n.LastLines(99), "rebuilding") })
	awaitHealth(t, c)

	must(t, os.Rename(n.DataDir, n.DataDir+".gone"))
	eventually(t, "the status names the loss", func() bool {
		_, out, _ := command(t, c, "cluster", "status")
		return strings.Contains(out, nodestate.Lost.Problem(n.ID))
	})
	produce(t, client(t, c), "scans", "b")
	must(t, n.Kill())
	must(t, os.Rename(n.DataDir+".gone", n.DataDir))
	must(t, c.Restore(within(t), n))
	awaitHealth(t, c)
	wantValues(t, consume(t, c, "scans", kgo.NewOffset().AtStart(), 2), 0, "a", "b")
}
