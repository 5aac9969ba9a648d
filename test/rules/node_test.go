//go:build e2e

package rules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
	"balsa/test/harness/sqsclient"
)

// waitTimeout ends a wait for something that never happens. No test measures time with it.
const waitTimeout = time.Minute

// rareGC saves CPU time in a node.
const rareGC = "GOGC=400"

var binary string

func TestMain(m *testing.M) { fixture.Main(m, &binary) }

// node is a broker with all its front ends.
type node struct {
	*harness.Node
	cluster   *harness.Cluster
	web       string // the console's address
	configDir string // of the commands
}

func startNode(t *testing.T) *node {
	t.Helper()
	ports, err := harness.FreePorts(1)
	must(t, err)
	n := &node{web: fmt.Sprint("127.0.0.1:", ports[0]), configDir: t.TempDir()}
	n.cluster = fixture.Start(t, harness.Options{
		Binary: binary, Dir: t.TempDir(), Nodes: 1, SQS: true, AMQP: true,
		Flags: []string{"--admin-listen", n.web, "--log-level", "error"}, Env: []string{rareGC},
	})
	n.Node = n.cluster.Nodes[0]
	return n
}

// client has one test's connections to a node.
type client struct {
	*testing.T
	node   *node
	queues *queue.Queues
	admin  *kadm.Client
}

func (n *node) connect(t *testing.T) *client {
	c := &client{T: t, node: n}
	cl := c.kafka()
	c.queues, c.admin = queue.New(cl), kadm.NewClient(cl)
	c.queues.Patience = waitTimeout
	return c
}

func (c *client) kafka(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.node.Address), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RequestTimeoutOverhead(waitTimeout))...)
	must(c, err)
	c.Cleanup(cl.Close)
	return cl
}

func (c *client) amqp() *amqpclient.Conn {
	return amqpclient.Connect(c.T, amqpclient.Options{Address: c.node.AMQP})
}

// command runs a subcommand of `balsa queue`, and returns its standard output.
func (c *client) command(args ...string) (string, error) {
	cmd := exec.CommandContext(c.Context(), binary, append([]string{"queue"}, args...)...)
	cmd.Args = append(cmd.Args, "--brokers", c.node.Address, "--timeout", waitTimeout.String())
	cmd.Env = []string{"XDG_CONFIG_HOME=" + c.node.configDir, "GOGC=off"} // a short process is cheaper without GC
	cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("queue %s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), err
}

var (
	alert  = regexp.MustCompile(`(?s)role="alert".*?>(.*?)</div>`)
	markup = regexp.MustCompile(`(<[^>]*>|\s)+`)
)

// console posts a form. The error has the text of the page's alert.
func (c *client) console(path string, form url.Values) error {
	body := strings.NewReader(form.Encode())
	r, err := http.NewRequestWithContext(c.Context(), http.MethodPost, "http://"+c.node.web+path, body)
	must(c, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	status, page := c.roundTrip(r)
	if status < http.StatusBadRequest {
		return nil
	}
	if found := alert.FindSubmatch(page); found != nil {
		page = found[1]
	}
	return fmt.Errorf("status %d: %s", status, markup.ReplaceAll(page, []byte(" ")))
}

type (
	fields = map[string]any
	texts  = map[string]string
)

// sqs calls an action. response may be nil.
func (c *client) sqs(action string, request fields, response any) error {
	body, err := json.Marshal(request)
	must(c, err)
	r, err := sqsclient.NewRequest(c.Context(), c.node.SQS, sqsclient.Key{ID: "-", Secret: "-"}, action, string(body))
	must(c, err)
	status, body := c.roundTrip(r)
	if status != http.StatusOK {
		return fmt.Errorf("%s: %s", action, body)
	}
	if response != nil {
		must(c, json.Unmarshal(body, response))
	}
	return nil
}

func (c *client) roundTrip(r *http.Request) (status int, body []byte) {
	r.Close = true // a kept connection would not survive a restart of the node
	resp, err := http.DefaultTransport.RoundTrip(r)
	must(c, err)
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	must(c, err)
	return resp.StatusCode, body
}

// eventually repeats a check until it returns nil.
func (c *client) eventually(check func() error) {
	c.Helper()
	deadline := time.Now().Add(waitTimeout)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		late := time.Now().After(deadline)
		if err := check(); err == nil || late {
			must(c, err)
			return
		}
		time.Sleep(pause)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
