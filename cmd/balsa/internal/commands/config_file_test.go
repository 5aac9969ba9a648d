package commands

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/server/config"
)

// The encoding of the file and the spelling of its values make no difference.
func TestConfigFilesAsPeopleHaveThem(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		file string
		want func(*config.Config)
	}{
		"byte-order mark": {"\ufeffrack: a\n", func(c *config.Config) { c.Rack = "a" }},
		"UTF-16": {
			clitest.UTF16LE("rack: Zürich\r\n"),
			func(c *config.Config) { c.Rack = "Zürich" },
		},
		"Windows lines":                   {"rack: a\r\nnode-id: 7\r\n", func(c *config.Config) { c.Rack, c.NodeID = "a", 7 }},
		"names":                           {"Node_ID: 7\nlog.retention.ms: 5\n", func(c *config.Config) { c.NodeID, c.RetentionMs = 7, 5 }},
		"days":                            {"log-retention-ms: 7d\nshutdown-grace: 1 min\n", func(c *config.Config) { c.RetentionMs, c.ShutdownGrace = 604_800_000, time.Minute }},
		"sizes":                           {"log-segment-bytes: 1MiB\nqueued-max-bytes: 1 GB\n", func(c *config.Config) { c.SegmentBytes, c.QueuedMaxBytes = 1<<20, 1e9 }},
		"plain numbers":                   {"log-segment-bytes: 2_000_000\nlog-retention-bytes: -1", func(c *config.Config) { c.SegmentBytes = 2_000_000 }},
		"words":                           {"log-level: WARNING\nlog-format: Json\n", func(c *config.Config) { c.LogLevel, c.LogFormat = "warn", "json" }},
		"yes and off":                     {"auto-create-topics: Off\ndelete-topics: yes\n", func(c *config.Config) { c.AutoCreate = false }},
		"quotes":                          {"node-id: \"7\"\nrack: '007'\n", func(c *config.Config) { c.NodeID, c.Rack = 7, "007" }},
		"a rack that looks like a number": {"rack: 007\n", func(c *config.Config) { c.Rack = "007" }},
		"no values":                       {"# only\nrack:\nnode-id: ~\n", func(*config.Config) {}},
		"an old comment":                  {"# f\xfcr uns\nrack: a\n", func(c *config.Config) { c.Rack = "a" }},
		"copied from a page":              {"rack:\u00a0a\n", func(c *config.Config) { c.Rack = "a" }},
		"other numbers":                   {"log-segment-bytes: 1e9\nnode-id: 0x10", func(c *config.Config) { c.SegmentBytes, c.NodeID = 1e9, 16 }},
		"two documents":                   {"---\nrack: a\n---\nnode-id: 7\n", func(c *config.Config) { c.Rack, c.NodeID = "a", 7 }},
	} {
		want := daemon.DefaultConfig()
		test.want(&want)
		got, err := loadConfig(write(t, test.file), nil, nil)
		if want.Explicit = got.Explicit; err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", name, got, want)
		}
	}
}

// Kubernetes and Docker set variables for a service called balsa. They are ignored with a warning.
func TestForeignVariables(t *testing.T) {
	environ := []string{
		"BALSA_PORT=tcp://10.0.0.7:9092", "BALSA_SERVICE_HOST=10.0.0.7", "BALSA_PORT_9092_TCP_PROTO=tcp", "BALSA_DATA_PORT=tcp://10.0.0.8:1",
		"BALSA_XYZZY=1", "BALSA_RACK=a", "BALSA_BROKERS=b:1", "HOME=/", "BALSA_NODE_ID=",
	}
	got, err := loadConfig("", environ, nil)
	if err != nil || got.Rack != "a" || got.NodeID != 1 {
		t.Errorf("rack %q, node id %d, %v", got.Rack, got.NodeID, err)
	}
	_, foreign, _ := daemon.EnvironmentValues(environ)
	if want := []string{"BALSA_PORT", "BALSA_SERVICE_HOST", "BALSA_PORT_9092_TCP_PROTO", "BALSA_DATA_PORT", "BALSA_XYZZY"}; !reflect.DeepEqual(foreign, want) {
		t.Errorf("foreign variables %v, want %v", foreign, want)
	}
}

// A default counts as set only if somebody has written it, also after a round through --print-config.
func TestOnlyWrittenSettingsOverruleTheCluster(t *testing.T) {
	t.Parallel()
	file := "secure: false\nlog-retention-ms: 7d\nsuper-users:\n"
	for range 2 {
		c, err := loadConfig(write(t, file), []string{"BALSA_AUTHORIZE=", "BALSA_OAUTH_ISSUER="}, nil)
		if want := []string{"log-retention-ms", "secure"}; err != nil || !reflect.DeepEqual(c.Explicit, want) {
			t.Fatalf("explicit are %v, want %v; %v", c.Explicit, want, err)
		}
		var printed strings.Builder
		if err := printConfig(&printed, c); err != nil {
			t.Fatal(err)
		}
		file = printed.String()
	}
}

func TestSettingsThatOneSlipWouldMakeHarmful(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"secure: false":         "turns it off whenever BALSA_SECURE is left out",
		"backup-retention: -1s": "must be at least",
		"{archive: a, archive-after: 60d, log-retention-ms: 3d}": "would be deleted before archive-after",
	} {
		_, err := loadConfig(write(t, file), []string{"BALSA_SECURE=true"}, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", file, err)
		}
	}
}
