package main

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
)

// hungBroker accepts connections and answers nothing until the test calls resume, as a stopped
// process does. When the broker closes a connection, the client gets a reset.
type hungBroker struct {
	address string
	resume  func()
}

func newHungBroker(t *testing.T, k *clitest.Kafka) hungBroker {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	running, resume := context.WithCancel(context.Background())
	t.Cleanup(func() { resume(); _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_ = conn.(*net.TCPConn).SetLinger(0)
				<-running.Done()
				broker, err := net.Dial("tcp", k.Cluster.ListenAddrs()[0]) //nolint:noctx // a broker of this test
				if err != nil {
					return
				}
				defer broker.Close()
				go func() { _, _ = io.Copy(broker, conn) }()
				_, _ = io.Copy(conn, broker)
			}()
		}
	}()
	return hungBroker{address: listener.Addr().String(), resume: resume}
}

// With the first broker hung, a command of an hour's timeout ends at once.
func TestHungBrokerDelaysNoCommand(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log"))
	hung := newHungBroker(t, k)
	brokers := strings.Join(append([]string{hung.address}, k.Cluster.ListenAddrs()...), ",")
	stdout, stderr, code := clitest.Balsa(t, "", "topic", "list", "--brokers", brokers, "--timeout", "1h")
	if code != cli.ExitOK || !strings.Contains(stdout, "log") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}

// A broker closes the connection after a failed login. The client may see that as a reset.
func TestLoginThatEndsWithAReset(t *testing.T) {
	front := newHungBroker(
		t, clitest.NewKafka(t, kfake.EnableSASL(), kfake.Superuser(connect.SCRAM256, "older", "s3cret")),
	)
	front.resume()
	t.Setenv("BALSA_PASSWORD", "s3cret")
	clitest.Try(t, "", "topic", "list", "--brokers", front.address, "--as", "older").Exits(cli.ExitOK)
}

// A broker that dies just after a connection was made loses no records.
func TestClosedConnectionIsTriedAgain(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log"))
	connections, closed := 0, 0 // closed is the number of the connection that ends
	k.Cluster.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if req.GetVersion() > 0 { // 0 is the dialer's own
			connections++
		}
		return nil, errors.New("the broker has died"), req.GetVersion() > 0 && connections == closed
	})
	for closed = 1; closed <= 8; closed++ {
		connections = 0
		k.Must("x\n", "produce", "log")
	}
}

func TestUnreachableBrokers(t *testing.T) {
	foreign, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer foreign.Close()
	go func() {
		for {
			conn, err := foreign.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 1)) // wait for the request
			_, _ = io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			_ = conn.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, conn) // with unread bytes, Close would reset the connection
			_ = conn.Close()
		}
	}()
	free, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed := free.Addr().String()
	_ = free.Close()
	for brokers, want := range map[string]string{
		closed:                                 closed + ": connection refused\n",
		foreign.Addr().String():                "not of the Kafka protocol",
		closed + "," + foreign.Addr().String(): closed + ": connection refused; " + foreign.Addr().String() + ": the answer",
		"127.0.0.1:99999":                      "the port must be a number from 1 to 65535",
		"127.0.0.1:kafka":                      "the port must be a number from 1 to 65535",
	} {
		_, stderr, code := clitest.Balsa(t, "", "topic", "list", "--brokers", brokers)
		if code != cli.ExitUnreachable && code != cli.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("--brokers %s: exit code %d, %swant %q", brokers, code, stderr, want)
		}
	}
}

// A broker may advertise an address that clients cannot reach. The error names that address,
// because the user has not written it.
func TestUnreachableAdvertisedAddress(t *testing.T) {
	k := clitest.NewKafka(t)
	k.Cluster.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		broker := kmsg.NewMetadataResponseBroker()
		resp.ControllerID, broker.NodeID, broker.Host, broker.Port = 7, 7, "127.0.0.1", 1
		resp.Brokers = append(resp.Brokers, broker)
		return resp, nil, true
	})
	k.Try("", "topic", "create", "log", "--timeout", "1s").
		Exits(cli.ExitUnreachable, "broker at 127.0.0.1:1, which cannot be reached", "--advertise")
}
