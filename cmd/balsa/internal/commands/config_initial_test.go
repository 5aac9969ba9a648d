package commands

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/config"
)

// load loads the topics and queues of a file for a new single node.
func load(t *testing.T, file string, environ ...string) (*initialConfig, error) {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	return loadInitial(write(t, file), environ, cfg)
}

func TestInitialTopicsAndQueues(t *testing.T) {
	file := `
data-dir: /elsewhere
topics:
  clicks:
  orders:
    partitions: 3
    config:
      retention.ms: 7d
      cleanup.policy: compact,delete
queues:
  mail: {visibility: 1m, group: [billing, search], dead-letters: false}
  jobs: {ordered: true, dead-letters: jobs.lost, deduplicate: id, filter: '{"kind": ["a job"]}'}
`
	want := server.Initial{
		Topics: []server.Topic{
			{Name: "clicks", Partitions: -1, Replicas: -1, Configs: map[string]string{}},
			{Name: "orders", Partitions: 3, Replicas: -1, Configs: map[string]string{"retention.ms": "604800000", "cleanup.policy": "compact,delete"}},
		},
		Queues: []queue.Spec{
			{Name: "mail", Partitions: -1, Replicas: -1, Groups: []string{"billing", "search"}, Visibility: time.Minute, NoDeadLetters: true},
			{Name: "jobs", Partitions: -1, Replicas: -1, Ordered: true, DeadLetters: "jobs.lost", Deduplicate: "id", Filter: `{"kind": ["a job"]}`},
		},
	}
	got, err := load(t, file)
	if err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	if err := got.print(&printed); err != nil {
		t.Fatal(err)
	}
	again, err := load(t, printed.String())
	if err != nil {
		t.Fatalf("%v in\n%s", err, printed.String())
	}
	fromEnvironment, err := load(t, "topics: [replaced]",
		"BALSA_TOPICS=clicks; orders --partitions 3 -c retention.ms=7d --config cleanup.policy=compact,delete",
		"BALSA_QUEUES=mail --visibility 1m --group billing,search --no-dead-letters\njobs --ordered --dead-letters=jobs.lost --deduplicate id --filter '{\"kind\": [\"a job\"]}'\n")
	if err != nil {
		t.Fatal(err)
	}
	for source, initial := range map[string]server.Initial{"file": got.Initial, "printed": again.Initial, "environment": fromEnvironment.Initial} {
		if !reflect.DeepEqual(initial, want) {
			t.Errorf("from the %s: %+v\nwant %+v", source, initial, want)
		}
	}
}

func TestInitialMistakes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, file string
		environ    []string
		want       []string
	}{
		{"unknown option", "queues:\n  mail:\n    visibilty: 1m", nil, []string{"visibility", "line 3"}},
		{"no unit", "queues:\n  mail:\n    ordered: true\n    visibility: 60", nil, []string{"needs a unit", "line 4"}},
		{"too long", "queues:\n  mail:\n    visibility: 13h", nil, []string{"share.record.lock.duration.ms", "--visibility", "line 3"}},
		{"unknown config", "topics:\n  orders:\n    config:\n      retention.m: 5", nil, []string{"retention.m", "line 4"}},
		{"value of a config", "topics:\n  orders:\n    config: {cleanup.policy: none}", nil, []string{"cleanup.policy", "line 3"}},
		{"name", "topics:\n- or/ders", nil, []string{"or/ders", "line 2"}},
		{"too many replicas", "topics:\n  orders:\n    replicas: 3", nil, []string{"replication factor of 3", "--replicas", "line 3"}},
		{"twice", "topics:\n- jobs\nqueues:\n- jobs", nil, []string{"named twice", "line 2", "line 4"}},
		{"other flags", "topics:\n  orders:\n    brokers: a:1", nil, []string{"--brokers", "line 3"}},
		{"a text", "topics: orders", nil, []string{"topics", "line 1"}},
		{"an option without a value", "topics:\n  orders: 3", nil, []string{"partitions: 3", "line 2"}},
		{"misspelt section", "queue:\n- jobs", nil, []string{"did you mean queues?"}},
		{"environment", "", []string{"BALSA_TOPICS=orders --partitions x"}, []string{"--partitions", "BALSA_TOPICS"}},
		{"misspelt variable", "", []string{"BALSA_TOPIC=orders"}, []string{"did you mean BALSA_TOPICS?"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := load(t, test.file, test.environ...)
			var text strings.Builder
			if code := cli.Report(&text, err); code != cli.ExitUsage {
				t.Errorf("exit code %d", code)
			}
			for _, want := range append(test.want, "hint: ") {
				if !strings.Contains(text.String(), want) {
					t.Errorf("%q does not mention %q", text.String(), want)
				}
			}
		})
	}
}

// Nodes that enforce ACLs must be able to create what the configuration names.
func TestInitialRights(t *testing.T) {
	file := write(t, "queues: [jobs]")
	cfg := config.Default()
	cfg.DataDir, cfg.Authorize = t.TempDir(), true
	if _, err := loadInitial(file, nil, cfg); err == nil || !strings.Contains(err.Error(), "super user") {
		t.Errorf("without a super user: %v", err)
	}
	cfg.SuperUsers = []string{"User:admin"}
	if _, err := loadInitial(file, nil, cfg); err != nil {
		t.Errorf("a single node: %v", err)
	}
	cfg.Peers = []config.Peer{{ID: 1, Address: "a:1"}, {ID: 2, Address: "b:1"}}
	if _, err := loadInitial(file, nil, cfg); err == nil || !strings.Contains(err.Error(), "prove who they are") {
		t.Errorf("nodes that do not know one another: %v", err)
	}
}

func loadInitial(path string, environ []string, cfg config.Config) (*initialConfig, error) {
	fromFile, err := daemon.ReadSettingsFile(path)
	if err != nil {
		return nil, err
	}
	return mergeInitial(fromFile, environ, cfg)
}
