package doctor

import (
	"crypto/x509"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/testenv"
	"balsa/protocol"
	"balsa/protocol/client/operator"
)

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
		seeds: []*visit{served("10.0.0.1:9092", &protocol.Health{Node: 1, Now: time.Now()})},
		nodes: []examinedNode{{id: 1, address: "localhost:9092", visit: silent("localhost:9092", syscall.ECONNREFUSED)}},
	})
	judge("Apache Kafka with a name that does not resolve", examination{
		user: "shop", tls: true, seeds: []*visit{served("10.0.0.1:9092", nil), silent("db-2:9092", unknown)},
		cluster: operator.Health{Controller: -1, Partitions: 3, Leaderless: 1},
		nodes: []examinedNode{
			{id: 1, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
			{id: 2, address: "db-2:9092", visit: silent("db-2:9092", unknown)},
			{id: 3, address: "10.0.0.3:9092", visit: silent("10.0.0.3:9092", connect.ErrSilent)},
		},
		idle: []idleGroup{{name: "a", lag: -1}, {name: "b", lag: 2}, {name: "it's", lag: 9}, {name: "c", lag: 1}, {name: "d", lag: 1}},
	})
	judge("two nodes of Apache Kafka that advertise the same address", examination{
		seeds: []*visit{served("10.0.0.1:9092", nil)},
		nodes: []examinedNode{
			{id: 1, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
			{id: 2, address: "10.0.0.1:9092", visit: served("10.0.0.1:9092", nil)},
		},
	})
	judge("a certificate without the name that the node advertises", examination{
		tls: true, seeds: []*visit{served("10.0.0.1:9092", nil)},
		nodes: []examinedNode{{id: 1, address: "db-1:9092", visit: silent("db-1:9092", &net.OpError{
			Op: "dial", Err: x509.HostnameError{Host: "db-1", Certificate: &x509.Certificate{DNSNames: []string{"kafka.example"}}},
		})}},
	})
	judge("a user who is refused", examination{
		user: "shop", seeds: []*visit{{address: "10.0.0.1:9092", refused: cli.Failf(
			"an administrator sets a new password with `balsa user password shop`",
			"10.0.0.1:9092 refuses user shop: the name or the password is wrong: %w", kerr.SaslAuthenticationFailed)}},
	})
	narrow := served("10.0.0.1:9092", nil)
	narrow.forbidden = true
	judge("a user with few rights", examination{
		user: "shop", seeds: []*visit{narrow}, nodes: []examinedNode{{id: 1, address: "10.0.0.1:9092", visit: narrow}},
		cluster: operator.Health{Partitions: 3, Unwritable: 1, UnderReplicated: 2},
	})
	testenv.Golden(t, "testdata/elsewhere.golden", text.String())
}

func TestDoctorInTheMiddleOfAnUpgrade(t *testing.T) {
	e := examination{nodes: []examinedNode{
		{id: 1, visit: &visit{client: &kgo.Client{}, checkup: checkup{release: "balsa 1.0"}}},
		{id: 2, visit: &visit{client: &kgo.Client{}, checkup: checkup{release: "balsa 1.1", balsa: true, health: &protocol.Health{Node: 2}}}},
	}}
	if found := e.judgeReleases(); len(found) != 1 || found[0].Status != isWarning ||
		found[0].Text != "balsa 1.0 on node 1, balsa 1.1 on node 2" {
		t.Errorf("%+v", found)
	}
}
