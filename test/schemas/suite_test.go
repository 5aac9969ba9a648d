//go:build schemas

package schemas

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"balsa/test/fixture"
	"balsa/test/harness"
)

const (
	installed = "../../.bin/schemas" // by install.sh
	timeout   = 3 * time.Minute      // limits every wait; no test measures time with it
)

type suite struct {
	*fixture.Fixture
	binary     string
	registries []string // the URL of each node's registry
	env        []string // of the clients
}

func newSuite(t *testing.T) *suite {
	t.Parallel()
	return newSerialSuite(t)
}

func newSerialSuite(t *testing.T) *suite {
	return &suite{Fixture: fixture.New(t, fixture.Options{Name: "schemas"}), binary: os.Getenv("BALSA_BINARY")}
}

// start starts nodes that serve the built-in registry.
func start(t *testing.T, nodes int) *suite {
	s := newSuite(t)
	s.serve(nodes)
	return s
}

func (s *suite) serve(nodes int) {
	ports, err := harness.FreePorts(nodes)
	s.Must(err)
	for _, port := range ports {
		s.registries = append(s.registries, fmt.Sprint("http://127.0.0.1:", port))
	}
	s.Use("", harness.Options{Binary: s.binary, Nodes: nodes, Command: func(n *harness.Node) []string {
		return append(n.Argv, "--registry-listen", fmt.Sprint("127.0.0.1:", ports[n.ID-1]))
	}})
}

// output runs a program, and returns its standard output.
func (s *suite) output(input string, argv ...string) (string, error) {
	cmd := exec.CommandContext(s.Within(timeout), argv[0], argv[1:]...)
	var problem strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &problem
	cmd.Env = append(os.Environ(), "PYTHONPATH="+installed+"/python", "NODE_PATH="+installed+"/node_modules",
		"PATH="+filepath.Dir(s.binary)+":"+os.Getenv("PATH"), "BALSA_PROFILE=none",
		"BALSA_BROKERS="+strings.Join(s.Brokers, ","))
	cmd.Env = append(cmd.Env, s.env...)
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, &problem)
	}
	return string(out), err
}

// run is output for a program that must succeed.
func (s *suite) run(input string, argv ...string) string {
	s.Helper()
	out, err := s.output(input, argv...)
	s.Must(err)
	return out
}

// java returns the command line of a program in the folder java.
func java(source string) []string {
	return []string{
		"java", "-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC",
		"-cp", installed + "/java/*", "java/" + source,
	}
}

// A schema is the body of a request that registers, looks up or checks one.
type schema struct {
	Type       string      `json:"schemaType,omitempty"`
	Text       string      `json:"schema"`
	References []reference `json:"references,omitempty"`
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// An answer has the fields of all answers that the tests read.
type answer struct {
	ID         int    `json:"id"`
	Version    int    `json:"version"`
	Schema     string `json:"schema"`
	Compatible bool   `json:"is_compatible"`
	Code       int    `json:"error_code"`

	status  int
	body    string
	request string
}

func (a answer) ok() bool { return a.status == http.StatusOK }

func (a answer) String() string { return fmt.Sprintf("%s: %d %s", a.request, a.status, a.body) }

var web = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}, Timeout: timeout}

// call sends one request to a registry. Only a failed connection is an error.
func call(ctx context.Context, method, address string, body *schema) (a answer, err error) {
	var data []byte
	if body != nil {
		data, _ = json.Marshal(body)
	}
	a.request = fmt.Sprintf("%s %s %s", method, address, data)
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(data))
	if err != nil {
		return a, err
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	resp, err := web.Do(req)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	if data, err = io.ReadAll(resp.Body); err != nil {
		return a, err
	}
	a.status, a.body = resp.StatusCode, strings.TrimSpace(string(data))
	json.Unmarshal(data, &a) // some answers are lists or numbers
	return a, nil
}

// register registers a schema at the first registry, and returns its version.
func (s *suite) register(subject string, body schema) (int, error) {
	address := s.registries[0] + "/subjects/" + url.PathEscape(subject)
	a, err := call(s.Context(), http.MethodPost, address+"/versions", &body)
	if a.ok() {
		a, err = call(s.Context(), http.MethodPost, address, &body)
	}
	if err == nil && !a.ok() {
		err = fmt.Errorf("%s", a)
	}
	return a.Version, err
}
