//go:build schemas

package schemas

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/broker"
	"balsa/internal/testenv"
	"balsa/test/harness"
)

// outside is three nodes without a registry of their own, and Apicurio, which keeps its data on them.
type outside struct {
	*suite
	console  string
	apicurio *harness.Process
}

func startOutside(base *suite, javaOptions ...string) *outside {
	s, t := &outside{suite: base}, base.T
	ports, err := harness.FreePorts(5)
	s.Must(err)
	registry := fmt.Sprintf("http://127.0.0.1:%d/apis/ccompat/v7", ports[0])
	s.registries, s.env = []string{registry}, []string{"BALSA_SCHEMA_REGISTRY=" + registry}
	s.console = fmt.Sprint("http://127.0.0.1:", ports[1])
	// The nodes start before the registry, which needs them.
	s.Use("", harness.Options{Binary: s.binary, Nodes: 3, Command: func(n *harness.Node) []string {
		return append(n.Argv, "--schema-registry", registry, "--admin-listen", fmt.Sprint("127.0.0.1:", ports[n.ID]))
	}})
	s.apicurio = &harness.Process{Name: "apicurio", Log: filepath.Join(s.Dir, "apicurio.log"), Argv: []string{
		testenv.Tool(t, "java"),
		"-Dapicurio.storage.kind=kafkasql", "-Dapicurio.kafkasql.bootstrap.servers=" + strings.Join(s.Brokers, ","),
		"-Dquarkus.http.host=127.0.0.1", fmt.Sprint("-Dquarkus.http.port=", ports[0]),
		"-Dquarkus.management.host=127.0.0.1", fmt.Sprint("-Dquarkus.management.port=", ports[4]),
		"-jar", installed + "/apicurio/quarkus-run.jar",
	}}
	s.apicurio.Argv = slices.Insert(s.apicurio.Argv, 1, javaOptions...)
	s.Spawn(s.apicurio)
	s.Eventually("the registry is ready", timeout, func(ctx context.Context) error {
		if !s.apicurio.Running() {
			t.Fatal(s.apicurio.LastLines(20))
		}
		_, err := fetch(ctx, fmt.Sprintf("http://127.0.0.1:%d/health/ready", ports[4]), nil)
		return err
	})
	return s
}

// fetch returns a page. With a form it posts that first.
func fetch(ctx context.Context, address string, form url.Values) (string, error) {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s\n%s", address, resp.Status, body)
	}
	return html.UnescapeString(string(body)), err
}

// shows loads a page until it has a text: a page does not wait long for a busy registry.
func (s *outside) shows(path, text string) {
	s.Helper()
	s.Eventually(path+" shows "+text, time.Minute, func(ctx context.Context) error {
		page, err := fetch(ctx, s.console+path, nil)
		if err == nil && !strings.Contains(page, text) {
			err = fmt.Errorf("the page is:\n%s", page)
		}
		return err
	})
}

func (s *outside) editCopy(j job, value string) {
	address := s.console + "/topics/" + j.Topic + "/produce"
	form := url.Values{"key": {string(j.Key)}, "value": {value}}
	selected := regexp.MustCompile(`name="(\w+-schema)".*value="(.*)" selected`)
	// The console does not wait long for a registry that is slow to answer.
	s.Eventually("the form has the schemas of the copy", time.Minute, func(ctx context.Context) error {
		page, err := fetch(ctx, address+"?copy=0-0", nil)
		for _, chosen := range selected.FindAllStringSubmatch(page, -1) {
			form.Set(chosen[1], chosen[2])
		}
		if err == nil && (form.Get("key-schema") == "" || form.Get("value-schema") == "") {
			err = fmt.Errorf("it has only %v", form)
		}
		return err
	})
	_, err := fetch(s.Context(), address, form)
	s.Must(err)
}

// imports copies Apicurio to balsa's own registry, with which Python must then read the same records.
func (s *outside) imports(written []job) {
	own := broker.Start(s.T, broker.Registry())
	argv := []string{s.binary, "import", "registry", s.registries[0], "--brokers", own.Addresses()[0]}
	s.run("", argv...)
	s.read(s.T, python, own.Registry(), written)

	s.run("", s.binary, "schema", "delete", "cities-value")
	said, err := s.output("", argv...)
	if err == nil || !strings.Contains(said, "version 1 of cities-value: The source lists it, but does not return it") {
		s.Errorf("with a version that Apicurio hides: %s, %v", said, err)
	}
}

// TestApicurio lets the commands and the console use another registry.
func TestApicurio(t *testing.T) {
	s := startOutside(newSuite(t), "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
	registry := s.registries[0]
	// Apicurio has no GUIDs, and cannot return the serialized form that Python's Protobuf reader asks for.
	writer := python
	writer.kinds, writer.writes = []kind{avroOrder, jsonOrder, protobufOrder}, []string{prefix}
	theirs := s.plan(writer)
	s.Must(s.write(writer, registry, theirs))
	s.read(t, command, registry, theirs)

	writer = command
	writer.kinds = []kind{avroOrder, jsonOrder}
	ours := s.plan(writer)
	s.Must(s.write(writer, registry, ours))
	s.read(t, python, registry, ours)

	s.run(`syntax = "proto3"; message City { string name = 1; }`, s.binary, "schema", "register", "cities-value", "-")
	s.run(`{"name": "Lyon"}`, s.binary, "produce", "cities")
	s.imports(theirs)

	for _, j := range theirs {
		s.shows("/topics/"+j.Topic+"?where="+url.QueryEscape("to.city = Köln"), string(j.Value))
		s.editCopy(j, order(3))
		if got := s.run("", s.binary, "consume", j.Topic, "-e", "--from", "offset:1"); got != order(3)+"\n" {
			t.Errorf("the console wrote %q to %s, want %s", got, j.Topic, order(3))
		}
	}
	s.run("text", s.binary, "produce", "no-subject")

	s.Must(s.apicurio.Kill())
	s.shows("/topics/"+theirs[0].Topic, order(3))
	s.shows("/topics/cities?where=name", "could not decode")
}
