//go:build hurt

package hurt

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
	"balsa/test/fixture"
	"balsa/test/harness"
)

const password = "a password"

// teams is a node with the users a and b. Each has all rights on the names that begin with its own.
type teams struct {
	*fixture.Fixture
	node              *harness.Node
	secure, sqs, amqp string
}

func newTeams(t *testing.T, flags ...string) *teams {
	f := fixture.New(t, fixture.Options{Name: "hurt"})
	binary, err := harness.Build(f.Dir)
	f.Must(err)
	ports, err := harness.FreePorts(3)
	f.Must(err)
	s := &teams{Fixture: f, secure: fmt.Sprint("127.0.0.1:", ports[0]), sqs: fmt.Sprint("127.0.0.1:", ports[1])}
	s.amqp = fmt.Sprint("127.0.0.1:", ports[2])
	f.Use("", harness.Options{Nodes: 1, Command: func(n *harness.Node) []string {
		return append([]string{
			"prlimit", "--as=" + addressSpace, binary, "server", "--data-dir", n.DataDir, "--sqs-listen", s.sqs,
			"--amqp-listen", s.amqp, "--authorize", "--super-users", "User:ANONYMOUS", "--listeners",
			fmt.Sprintf("ADMIN://%s,protocol=PLAINTEXT TEAMS://%s,protocol=SASL_PLAINTEXT,mechanisms=PLAIN",
				n.Address, s.secure),
		}, flags...)
	}})
	s.node = f.Cluster.Nodes[0]
	for _, name := range []string{"a", "b"} {
		_, err = f.Admin.AlterUserSCRAMs(f.Within(waitTimeout), nil, []kadm.UpsertSCRAM{
			{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password},
		})
		f.Must(err)
		_, err = f.Admin.CreateACLs(f.Within(waitTimeout), kadm.NewACLs().Allow("User:"+name).AllowHosts("*").
			Topics(name+"-", "common").Groups(name+"-").TransactionalIDs(name+"-").
			ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll))
		f.Must(err)
	}
	return s
}

// user sends requests as they are, on one connection.
type user struct {
	*teams
	t    *testing.T
	name string // empty: the administrator
	conn net.Conn
}

// login connects. The connection ends with the test.
func (s *teams) login(t *testing.T, name string) *user {
	address := s.secure
	if name == "" {
		address = s.node.Address
	}
	conn, err := net.DialTimeout("tcp", address, waitTimeout)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	u := &user{s, t, name, conn}
	if name != "" {
		u.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		u.ask(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + name + "\x00" + password)})
	}
	return u
}

func (u *user) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *user) ask(req kmsg.Request) kmsg.Response {
	u.t.Helper()
	resp, err := u.try(req)
	u.must(err)
	return resp
}

func (u *user) try(req kmsg.Request) (kmsg.Response, error) {
	_ = u.conn.SetDeadline(time.Now().Add(waitTimeout))
	if _, err := u.conn.Write(frame(req)); err != nil {
		return nil, fmt.Errorf("send: %w", err)
	}
	var size uint32
	if err := binary.Read(u.conn, binary.BigEndian, &size); err != nil {
		return nil, fmt.Errorf("receive: %w", err)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(u.conn, body); err != nil {
		return nil, fmt.Errorf("receive: %w", err)
	}
	resp, header := req.ResponseKind(), 4
	if resp.IsFlexible() {
		header++
	}
	return resp, resp.ReadFrom(body[header:])
}

// Request implements kmsg.Requestor.
func (u *user) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) { return u.try(req) }

// own returns one of the user's names.
func (u *user) own(parts ...any) string { return u.name + "-" + fmt.Sprint(parts...) }

// inFirstShard returns a name of the user that belongs to the first coordinator shard.
func (u *user) inFirstShard(parts ...any) string {
	for i := 0; ; i++ {
		name, hash := fmt.Sprint(u.own(parts...), "-", i), fnv.New32a()
		if hash.Write([]byte(name)); hash.Sum32()%metadata.CoordinatorShards == 0 {
			return name
		}
	}
}

func (u *user) queues() *queue.Queues {
	return queue.New(u.NewClient([]string{u.secure}, kgo.SASL(plain.Auth{User: u.name, Pass: password}.AsMechanism())))
}

// create creates a topic. configs are written as NAME=VALUE.
func (u *user) create(name string, partitions int32, configs ...string) (id [16]byte, err error) {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 20_000, Topics: []kmsg.CreateTopicsRequestTopic{t}}
	r := u.ask(req).(*kmsg.CreateTopicsResponse).Topics[0]
	return r.TopicID, kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

// alteration returns a request that sets the configs NAME=VALUE, and removes those without a value.
func alteration(kind kmsg.ConfigResourceType, name string, configs ...string) *kmsg.IncrementalAlterConfigsRequest {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, c := range configs {
		op := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c, Op: kmsg.IncrementalAlterConfigOpDelete}
		if key, value, ok := strings.Cut(c, "="); ok {
			op = kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value}
		}
		r.Configs = append(r.Configs, op)
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
}

func (u *user) alter(req *kmsg.IncrementalAlterConfigsRequest) error {
	r := u.ask(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
}

func (u *user) configure(group string, configs ...string) error {
	return u.alter(alteration(kmsg.ConfigResourceTypeGroupConfig, group, configs...))
}

// numbered returns n texts from a format with one number.
func numbered(n int, format string) []string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf(format, i)
	}
	return all
}

// reached says whether the node tells `balsa doctor` that a limit is reached.
func (u *user) reached(limit string) bool {
	req := &kmsg.DescribeLogDirsRequest{Version: 4, Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(tagged.WantHealth, nil)
	h := protocol.HealthTag(&u.login(u.t, "").ask(req).(*kmsg.DescribeLogDirsResponse).UnknownTags)
	return h.Limits != nil && strings.Contains(fmt.Sprint(h.Limits.Reached), "{"+limit)
}
