package main

import (
	"crypto/x509"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/dial"
	"balsa/cmd/balsa/internal/exit"
	"balsa/internal/human"
	"balsa/internal/operator"
	"balsa/protocol"
)

// patient is a cluster with the faults that a test gives it.
type patient struct {
	*kafka
	real       []string         // addresses, by node
	advertised map[int32]string // in place of the real addresses
	stopped    map[int32]string // addresses of nodes that send no heartbeats
	health     func(node int32, h *protocol.Health, disk *kmsg.DescribeLogDirsResponseDir)
}

func newPatient(t *testing.T) *patient {
	p := &patient{kafka: newKafka(t, kfake.ClusterID("patient"))}
	p.real = p.cluster.ListenAddrs()
	answer := func(key kmsg.Key, with func(kmsg.Request) kmsg.Response) {
		p.cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			p.cluster.KeepControl()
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
		Node: p.cluster.CurrentNode(), Version: "1.0", Now: time.Now(), Sync: 4 * time.Millisecond,
		OpenFiles: 50, MaxOpenFiles: 1000, Connections: 5, MaxConnections: 400,
	}
	if p.health != nil {
		p.health(h.Node, &h, &disk)
	}
	resp.Dirs = append(resp.Dirs, disk)
	if !protocol.HasTag(&req.(*kmsg.DescribeLogDirsRequest).UnknownTags, protocol.TagWantHealth) {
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
	visit := func(title string, k *kafka, args ...string) {
		s := transcript{kafka: k}
		s.run("", append([]string{"doctor", "--timeout", "1m"}, args...)...)
		text.WriteString("# " + title + "\n" + s.text.String())
	}
	visit("Apache Kafka", newKafka(t, kfake.SeedTopics(2, "orders")))
	p := newPatient(t)
	visit("healthy", p.kafka)

	p.advertised = map[int32]string{0: closedAddress(t), 1: p.real[2]}
	visit("a node advertises an address that nobody serves, and another one that of a third node", p.kafka)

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
	visit("a stopped node, a clock that is behind, a full disk, and one that fills up", p.kafka)
	visit("as JSON", p.kafka, "--output", "json")
	golden(t, "doctor", text.String())
}

func TestDoctorWithoutBroker(t *testing.T) {
	stdout, _, code := balsa(t, "", "doctor", "--brokers", closedAddress(t))
	if code != exit.Failed || !strings.Contains(stdout, "✗ address") || !strings.Contains(stdout, "connection refused") || strings.Count(stdout, "\n") != 2 {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}

// A test has only addresses of its own machine, so it describes what a client elsewhere would see.
func TestDoctorElsewhere(t *testing.T) {
	served := func(address string, health *protocol.Health) *visit {
		return &visit{address: address, client: &kgo.Client{}, checkup: checkup{health: health, balsa: health != nil}}
	}
	silent := func(address string, err error) *visit { return &visit{address: address, silent: err} }
	unknown := &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", Name: "db-2"}}
	var text strings.Builder
	judge := func(title string, e examination) {
		text.WriteString("# " + title + "\n")
		if err := (&diagnosis{Checks: e.judge()}).print(&text); err != nil {
			t.Fatal(err)
		}
	}
	judge("one node that advertises localhost", examination{
		doors: []*visit{served("10.0.0.1:9092", &protocol.Health{Node: 1, Now: time.Now()})},
		nodes: []examinedNode{{id: 1, address: "localhost:9092", visit: silent("localhost:9092", syscall.ECONNREFUSED)}},
	})
	judge("Apache Kafka with a name that does not resolve", examination{
		user: "shop", tls: true, doors: []*visit{served("10.0.0.1:9092", nil), silent("db-2:9092", unknown)}, cluster: operator.Health{Controller: -1, Leaderless: 1},
		nodes: []examinedNode{
			{id: 1, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
			{id: 2, address: "db-2:9092", visit: silent("db-2:9092", unknown)},
			{id: 3, address: "10.0.0.3:9092", visit: silent("10.0.0.3:9092", dial.ErrSilent)},
		},
		idle: []idleGroup{{name: "a", lag: -1}, {name: "b", lag: 2}, {name: "it's", lag: 9}, {name: "c", lag: 1}, {name: "d", lag: 1}},
	})
	judge("two nodes of Apache Kafka that advertise the same address", examination{
		doors: []*visit{served("10.0.0.1:9092", nil)},
		nodes: []examinedNode{
			{id: 1, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
			{id: 2, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
		},
	})
	judge("a certificate without the name that the node advertises", examination{
		tls: true, doors: []*visit{served("10.0.0.1:9092", nil)},
		nodes: []examinedNode{{id: 1, address: "db-1:9092", visit: silent("db-1:9092", &net.OpError{
			Op: "dial", Err: x509.HostnameError{Host: "db-1", Certificate: &x509.Certificate{DNSNames: []string{"kafka.example"}}},
		})}},
	})
	judge("a user who is refused", examination{
		user: "shop", doors: []*visit{{address: "10.0.0.1:9092", refused: exit.Failf("an administrator sets a new password with `balsa user password shop`",
			"10.0.0.1:9092 refuses user shop: the name or the password is wrong: %w", kerr.SaslAuthenticationFailed)}},
	})
	narrow := served("10.0.0.1:9092", nil)
	narrow.forbidden = true
	judge("a user with few rights", examination{
		user: "shop", doors: []*visit{narrow}, nodes: []examinedNode{{id: 1, address: "10.0.0.1:9092", visit: narrow}},
		cluster: operator.Health{Unwritable: 1, UnderReplicated: 2},
	})
	golden(t, "doctor-elsewhere", text.String())
}

func TestDoctorBlamesTheClockHere(t *testing.T) {
	health := &protocol.Health{}
	all := []node{{1, time.Hour, health}, {2, time.Hour, health}}
	if found := judgeClocks(all); len(found) != 1 || !strings.Contains(found[0].Text, "clock of this machine") {
		t.Errorf("%+v", found)
	}
	if found := judgeClocks(all[:1]); len(found) != 1 || !strings.Contains(found[0].Text, "clock of node 1 is 1h0m ahead") {
		t.Errorf("%+v", found)
	}
}

// Nodes of releases that do not tell their health look like Kafka's.
func TestDoctorInTheMiddleOfAnUpgrade(t *testing.T) {
	e := examination{nodes: []examinedNode{
		{id: 1, visit: &visit{client: &kgo.Client{}, checkup: checkup{release: "Kafka v4.3"}}},
		{id: 2, visit: &visit{client: &kgo.Client{}, checkup: checkup{release: "balsa 1.1", balsa: true, health: &protocol.Health{Node: 2}}}},
	}}
	if found := e.judgeReleases(); len(found) != 1 || found[0].Status != isWarning || found[0].Text != "an earlier balsa on node 1, balsa 1.1 on node 2" {
		t.Errorf("%+v", found)
	}
}

func TestClockAhead(t *testing.T) {
	sent := time.Unix(100, 0)
	for now, want := range map[int64]time.Duration{97: -3 * time.Second, 100: 0, 105: 0, 110: 0, 112: 2 * time.Second} {
		if got := clockAhead(time.Unix(now, 0), sent, sent.Add(10*time.Second)); got != want {
			t.Errorf("%d: %v, want %v", now, got, want)
		}
	}
}

func TestConnectRemedy(t *testing.T) {
	for err, want := range map[error]string{
		dial.ErrSilent: "hangs", dial.ErrNotKafka: "--listen", dial.ErrWantsTLS: "--tls", kerr.UnknownServerError: "balsa server",
		errors.New("odd"): "--brokers", &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}: "open port 9092",
	} {
		if got := connectRemedy("db:9092", err); !strings.Contains(got, want) {
			t.Errorf("%v: %s", err, got)
		}
	}
}
