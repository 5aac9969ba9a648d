//go:build e2e

package commands

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/vfs"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/kafka/gateway"
	"balsa/server/platform"
)

// These addresses exist only in the memory of a cutNode.
const cutKafka, cutConsole, cutSQS, cutAMQP = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"

// cutNode is a node with ACLs in a synctest bubble, so timeouts and locks take no real time. The super
// user root prepares and inspects it. The requests of all other users pass the cutter.
type cutNode struct {
	*testing.T
	ctx       context.Context
	server    *server.Server
	cutter    *cutter
	listeners map[string]*pipeListener
	root      *queue.Queues
	admin     *operator.Cluster
	session   string // the console's cookie
	archive   string // empty: there is no backup
	repeated  bool   // the operation runs again after a cut
}

func startCutNode(t *testing.T, console, backup bool) *cutNode {
	t.Helper()
	n := &cutNode{T: t, ctx: t.Context(), listeners: map[string]*pipeListener{}}
	c := config.Default()
	c.Listen, c.AdminListen, c.SQSListen, c.AMQPListen = cutKafka, cutConsole, cutSQS, cutAMQP
	if !console { // parsing its templates takes most of a start
		c.AdminListen = config.NoAddress
	}
	c.DataDir, c.Authorize, c.SuperUsers = t.TempDir(), true, []string{"User:root"}
	if c.Backup = backup; backup {
		n.archive = t.TempDir()
		c.ArchiveLocation = n.archive
	}
	n.must(os.Mkdir(filepath.Join(c.DataDir, "metadata"), 0o700)) // bbolt needs a real folder
	var err error
	n.server, err = server.NewOn(platform.Platform{
		FS: cutDisk{vfs.NewMem()}, Listen: n.listen, Dial: n.dial,
		DiskUsage: func(string) (total, usable int64, err error) { return 1 << 40, 1 << 40, nil },
	}, c, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError})))
	n.must(err)

	// The console, SQS and AMQP reach the node without a connection. Reflection puts the cutter
	// between them, so that the product needs no hook.
	field := reflect.ValueOf(n.server)
	for _, name := range []string{"frontEnds", "gateway", "config", "Local"} {
		if field = reflect.Indirect(field).FieldByName(name); !field.IsValid() {
			t.Fatalf("the path from server.Server to gateway.Config.Local has no field %s", name)
		}
	}
	local := (*gateway.Local)(field.Addr().UnsafePointer())
	n.cutter = &cutter{Local: *local}
	*local = n.cutter

	var running sync.WaitGroup
	running.Go(func() { _ = n.server.Run(n.ctx) })
	t.Cleanup(func() {
		running.Wait()
		time.Sleep(time.Hour) // a bubble must outlive the timeouts of its clients
	})
	<-n.server.Ready()
	root := n.client("root")
	n.root = queue.New(root)
	n.admin = &operator.Cluster{
		Client: root, Broker: func(id int32) kmsg.Requestor { return root.Broker(int(id)) }, Timeout: time.Minute,
	}
	n.ok(n.admin.AddACLs(n.ctx, []acl.Binding{
		cutACL(kmsg.ACLResourceTypeTopic, acl.Wildcard, kmsg.ACLOperationAll, true),
		cutACL(kmsg.ACLResourceTypeGroup, acl.Wildcard, kmsg.ACLOperationAll, true),
		cutACL(kmsg.ACLResourceTypeCluster, acl.ClusterName, kmsg.ACLOperationAll, true),
		// These rights would stand in for the same ones on a topic, which could then never be missing.
		cutACL(kmsg.ACLResourceTypeCluster, acl.ClusterName, kmsg.ACLOperationCreate, false),
		cutACL(kmsg.ACLResourceTypeCluster, acl.ClusterName, kmsg.ACLOperationDelete, false),
	}, false))
	return n
}

// cutACL returns an ACL for all users.
func cutACL(kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation, allow bool) acl.Binding {
	return acl.Binding{
		Type: kind, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name,
		Principal: "User:*", Host: acl.Wildcard, Operation: op, Allow: allow,
	}
}

func (n *cutNode) client(user string) *gateway.Client {
	return n.server.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"})
}

// app returns a new client of the user app, as each command has one.
func (n *cutNode) app() *queue.Queues {
	q := queue.New(n.client("app"))
	q.Patience = time.Second
	return q
}

func (n *cutNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *cutNode) ok(_ any, err error) {
	n.Helper()
	n.must(err)
}

// cutPoint says where an operation is cut. The zero value cuts nothing.
type cutPoint struct {
	request   int  // counted from 1; all later requests are lost
	delivered bool // the node gets that request, and only its answer is lost
}

// cutter records requests, and loses them from a cutPoint on.
type cutter struct {
	gateway.Local

	mu   sync.Mutex // guards the fields below
	at   cutPoint
	seen []string
}

// reset sets the next cut, and returns the names of the requests since the last reset.
func (c *cutter) reset(at cutPoint) (seen []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen, c.seen, c.at = c.seen, nil, at
	return seen
}

// pass calls deliver unless the request is lost. It fails if the request or its answer is lost.
func (c *cutter) pass(key int16, deliver func() error) error {
	if key == kmsg.ApiVersions.Int16() { // each connection begins with it
		return deliver()
	}
	c.mu.Lock()
	c.seen = append(c.seen, kmsg.NameForKey(key))
	at, number := c.at, len(c.seen)
	c.mu.Unlock()
	if at.request == 0 || number < at.request {
		return deliver()
	}
	if number == at.request && at.delivered {
		_ = deliver()
	}
	return io.ErrUnexpectedEOF
}

// Do implements gateway.Local.
func (c *cutter) Do(ctx context.Context, caller access.Caller, req kmsg.Request) (resp kmsg.Response, err error) {
	if caller.Principal != acl.User("app") {
		return c.Local.Do(ctx, caller, req)
	}
	if lost := c.pass(req.Key(), func() error {
		resp, err = c.Local.Do(ctx, caller, req)
		return nil
	}); lost != nil {
		return nil, lost
	}
	return resp, err
}

// relay passes the requests of a Kafka connection to the node, until one is lost or a side closes.
func (c *cutter) relay(client, node net.Conn) {
	defer client.Close()
	defer node.Close()
	for {
		frame, err := readKafkaFrame(client)
		if err != nil {
			return
		}
		if c.pass(int16(binary.BigEndian.Uint16(frame[4:])), func() error {
			if _, err = node.Write(frame); err == nil {
				frame, err = readKafkaFrame(node)
			}
			return err
		}) != nil {
			return
		}
		_, _ = client.Write(frame) // the next read fails, too
	}
}

func readKafkaFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}

func (n *cutNode) listen(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	l := &pipeListener{at: net.TCPAddrFromAddrPort(at), conns: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[address] = l
	return l, err
}

func (n *cutNode) dial(_ context.Context, _, address string) (net.Conn, error) {
	l := n.listeners[address]
	if l == nil {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	select {
	case l.conns <- pipeConn{far, l.at}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	if address == cutKafka {
		client, relayed := net.Pipe()
		go n.cutter.relay(relayed, near)
		near = client
	}
	return pipeConn{near, l.at}, nil
}

type pipeListener struct {
	at     net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return l.at }

// pipeConn has a loopback address, because the node takes passwords without TLS only from there.
type pipeConn struct {
	net.Conn
	at net.Addr
}

func (c pipeConn) LocalAddr() net.Addr  { return c.at }
func (c pipeConn) RemoteAddr() net.Addr { return c.at }

// cutDisk is a disk in memory. It also finds bbolt's real files, or the node would report them lost.
type cutDisk struct{ *vfs.Mem }

func (d cutDisk) Exists(path string) (bool, error) {
	if filepath.Ext(path) == ".db" {
		return vfs.OS{}.Exists(path)
	}
	return d.Mem.Exists(path)
}
