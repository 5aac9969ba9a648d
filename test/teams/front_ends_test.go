//go:build e2e

package teams

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/protocol/queue"
	"balsa/protocol/tagged"
	"balsa/test/harness/sqsclient"
)

const password = "the same for all teams"

func dial(t *testing.T, address string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.DisableClientMetrics())...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func login(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
}

// transcript has all bytes that a team has received. Safe for concurrent use.
type transcript struct {
	mu    sync.Mutex
	bytes []byte
}

func (s *transcript) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes = append(s.bytes, b...)
	return len(b), nil
}

func (s *transcript) contains(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Contains(s.bytes, []byte(text))
}

// tapped is a connection that copies what it reads.
type tapped struct {
	net.Conn
	to io.Writer
}

func (c tapped) Read(b []byte) (int, error) { return io.TeeReader(c.Conn, c.to).Read(b) }

// frontEnds are team A's ways to the node. They ignore refusals, which most actions get.
type frontEnds struct {
	pair      *pair
	seen      transcript
	kafka     *kgo.Client
	queues    *queue.Queues
	http      http.Client // logged in to the console
	id, key   string      // the access key
	configDir string      // of the commands
}

func newFrontEnds(p *pair) *frontEnds {
	d := &frontEnds{pair: p, configDir: p.t.TempDir()}
	d.kafka = dial(p.t, p.node.kafka, login(p.a), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return tapped{conn, &d.seen}, err
	}))
	d.queues = queue.New(d.kafka)
	d.queues.Patience = 10 * time.Second

	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.UnknownTags.Set(tagged.AccessKey, nil)
	token, err := req.RequestWith(p.ctx, d.kafka)
	must(p.t, err)
	must(p.t, kerr.ErrorForCode(token.ErrorCode))
	d.id, d.key = token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)

	d.http.Jar, err = cookiejar.New(nil)
	must(p.t, err)
	d.console("/login", url.Values{"user": {p.a}, "password": {password}})
	// Without these checks a front end that refuses everything would pass.
	if page := d.console("/queues", nil); !strings.Contains(page, "/logout") {
		p.t.Fatalf("team A is not logged in to the console:\n%s", page)
	}
	if answer := d.sqs("ListQueues", nil); strings.Contains(answer, "__type") {
		p.t.Fatalf("SQS refuses team A: %s", answer)
	}
	return d
}

// request sends a Kafka request.
func (d *frontEnds) request(req kmsg.Request) {
	_, _ = d.kafka.SeedBrokers()[0].Request(d.pair.ctx, req)
}

// command runs a command of balsa.
func (d *frontEnds) command(args ...string) {
	cmd := exec.CommandContext(d.pair.ctx, d.pair.node.binary, append(args, "--brokers", d.pair.node.kafka)...)
	cmd.Env = []string{"BALSA_USER=" + d.pair.a, "BALSA_PASSWORD=" + password, "XDG_CONFIG_HOME=" + d.configDir}
	out, _ := cmd.CombinedOutput()
	_, _ = d.seen.Write(out)
	if bytes.Contains(out, []byte("SASL")) {
		d.pair.t.Fatalf("the command cannot log in: %s", out)
	}
}

// console gets a page of the admin port, or posts a form to it.
func (d *frontEnds) console(path string, form url.Values) string {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(d.pair.ctx, method, "http://"+d.pair.node.web+path, strings.NewReader(form.Encode()))
	must(d.pair.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(path, "/debug/") || path == "/metrics" {
		r.SetBasicAuth(d.pair.a, password)
	}
	return d.do(r)
}

type fields = map[string]any

// sqs sends a request of SQS, signed with Signature Version 4.
func (d *frontEnds) sqs(action string, request fields) string {
	body := []byte("{}")
	if request != nil {
		var err error
		body, err = json.Marshal(request)
		must(d.pair.t, err)
	}
	key := sqsclient.Key{ID: d.id, Secret: d.key}
	r, err := sqsclient.NewRequest(d.pair.ctx, d.pair.node.sqs, key, action, string(body))
	must(d.pair.t, err)
	return d.do(r)
}

func (d *frontEnds) do(r *http.Request) string {
	resp, err := d.http.Do(r)
	must(d.pair.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(io.TeeReader(resp.Body, &d.seen))
	must(d.pair.t, err)
	return string(body)
}
