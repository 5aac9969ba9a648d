package main

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/internal/human"
	"balsa/protocol"
	"balsa/protocol/tagged"
)

// patient is a cluster with the faults that a test gives it.
type patient struct {
	*clitest.Kafka
	real       []string         // addresses, by node
	advertised map[int32]string // in place of the real addresses
	stopped    map[int32]string // addresses of nodes that send no heartbeats
	health     func(node int32, h *protocol.Health, disk *kmsg.DescribeLogDirsResponseDir)
}

func newPatient(t *testing.T) *patient {
	p := &patient{Kafka: clitest.NewKafka(t, kfake.ClusterID("patient"))}
	p.real = p.Cluster.ListenAddrs()
	answer := func(key kmsg.Key, with func(kmsg.Request) kmsg.Response) {
		p.Cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			p.Cluster.KeepControl()
			return with(req), nil, true
		})
	}
	answer(kmsg.Metadata, p.metadata)
	answer(kmsg.DescribeCluster, p.describeCluster)
	answer(kmsg.DescribeLogDirs, p.describeLogDirs)
	return p
}

func (p *patient) metadata(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.ClusterID = kmsg.StringPtr("patient")
	resp.ControllerID = 0
	for i, address := range p.real {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID = int32(i)
		if other := p.advertised[broker.NodeID]; other != "" {
			address = other
		}
		broker.Host, broker.Port = split(p.T, address)
		resp.Brokers = append(resp.Brokers, broker)
	}
	return resp
}

func (p *patient) describeCluster(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
	for id, address := range p.stopped {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.IsFenced = id, true
		broker.Host, broker.Port = split(p.T, address)
		resp.Brokers = append(resp.Brokers, broker)
	}
	return resp
}

func (p *patient) describeLogDirs(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	disk := kmsg.NewDescribeLogDirsResponseDir()
	disk.Dir, disk.TotalBytes, disk.UsableBytes = "/data", 100<<30, 10<<30
	h := protocol.Health{
		Node: p.Cluster.CurrentNode(), Version: "1.0", Now: time.Now(), Sync: 4 * time.Millisecond,
		OpenFiles: 50, MaxOpenFiles: 1000, Connections: 5, MaxConnections: 400,
	}
	if p.health != nil {
		p.health(h.Node, &h, &disk)
	}
	resp.Dirs = append(resp.Dirs, disk)
	if !protocol.HasTag(&req.(*kmsg.DescribeLogDirsRequest).UnknownTags, tagged.WantHealth) {
		p.Error("the doctor does not ask for the health")
	}
	if err := protocol.SetHealthTag(&resp.UnknownTags, h); err != nil {
		p.Error(err)
	}
	return resp
}

func split(t *testing.T, address string) (host string, port int32) {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Error(err)
	}
	return a.IP.String(), int32(a.Port)
}

// closedAddress returns an address at which nobody listens.
func closedAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func TestDoctor(t *testing.T) {
	var text strings.Builder
	visit := func(title string, k *clitest.Kafka, args ...string) {
		s := clitest.Transcript{Kafka: k}
		s.Run("", append([]string{"doctor", "--timeout", "1m"}, args...)...)
		text.WriteString("# " + title + "\n" + s.Text.String())
	}
	visit("Apache Kafka", clitest.NewKafka(t, kfake.SeedTopics(2, "orders")))
	p := newPatient(t)
	visit("healthy", p.Kafka)

	p.advertised = map[int32]string{0: closedAddress(t), 1: p.real[2]}
	visit("a node advertises an address that nobody serves, and another one that of a third node", p.Kafka)

	p = newPatient(t)
	p.stopped = map[int32]string{3: closedAddress(t)}
	p.health = func(node int32, h *protocol.Health, disk *kmsg.DescribeLogDirsResponseDir) {
		switch node {
		case 0:
			h.Now, h.Version = h.Now.Add(-25*time.Hour), "1.1"
		case 1:
			disk.UsableBytes, h.Sync = 0, time.Second
		case 2:
			h.DiskFullIn, h.OpenFiles, h.Connections = human.Day, 950, 390
		}
	}
	visit("a stopped node, a clock that is behind, a full disk, and one that fills up", p.Kafka)
	visit("as JSON", p.Kafka, "--output", "json")
	clitest.Golden(t, "doctor", text.String())
}

func TestDoctorWithoutBroker(t *testing.T) {
	stdout, _, code := clitest.Balsa(t, "", "doctor", "--brokers", closedAddress(t))
	if code != cli.ExitFailed || !strings.Contains(stdout, "✗ address") ||
		!strings.Contains(stdout, "connection refused") || strings.Count(stdout, "\n") != 2 {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}
