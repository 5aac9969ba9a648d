//go:build e2e

package rules

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notRules has the flags, configs and headers without a row in the table, by their reasons.
var notRules = texts{
	"they belong to the command, not the queue": "create--help create--version create--brokers create--timeout " +
		"create--output send--help send--version send--brokers send--timeout send--output send--ids send--quiet",
	"they are other spellings of a filter or a key": "create--pattern create--on send--key-separator",
	"they are other spellings of the queue's name":  "create--vhost send--vhost",
	"it only chooses values for other flags":        "create--sqs",
	"they are dimensions of the table":              "create--partitions share.schedule",
	"TestSetup plays them":                          "create--if-not-exists create--no-dead-letters",
	"it changes only what stats count":              "queue.role",
	"it has no effect":                              "errors.deadletterqueue.group.enable",
	"each replica and group has the same rules":     "create--replicas create--group",
	"they are Kafka's configs of any share group": "share.auto.offset.reset share.heartbeat.interval.ms " +
		"share.isolation.level share.renew.acknowledge.enable share.session.timeout.ms " +
		"share.assignment.interval.ms errors.deadletterqueue.copy.record.enable",
}

// frontEnds has the ways of each listener.
var frontEnds = map[string]struct{ in, out, setup string }{
	"listen":       {"command kafka package", "command kafka package", "command"},
	"sqs-listen":   {"sqs", "sqs", "sqs"},
	"amqp-listen":  {"amqp", "amqp", "amqp"},
	"admin-listen": {in: "console", setup: "console"}, // the console is no worker
	"peer-listen":  {},                                // only nodes connect

	"amqp-management-listen": {}, // it only reads numbers
	"registry-listen":        {}, // it has no messages
}

func TestComplete(t *testing.T) {
	t.Parallel()
	t.Run("rules", func(t *testing.T) {
		listed := slices.Collect(maps.Values(notRules))
		for _, r := range rules() {
			listed = append(listed, r.covers)
		}
		wantSame(t, "rules or notRules", productRules(t), strings.Fields(strings.Join(listed, " ")))
	})
	t.Run("front ends", func(t *testing.T) {
		listeners := matches(`(?m)^([a-z0-9-]*listen):`, output(t, "server", "--print-config"))
		wantSame(t, "frontEnds", listeners, slices.Collect(maps.Keys(frontEnds)))
	})
	t.Run("cells", func(t *testing.T) {
		played := map[string]bool{}
		cells, _ := table(true)
		for _, c := range cells {
			played["in by "+c.in.name], played["out by "+c.out.name] = true, true
			played[c.rule.name+" "+c.out.name], played[c.in.name+" "+c.out.name] = true, true
		}
		for _, way := range setupWays() {
			played["setup by "+way.name] = true
		}
		for listener, ways := range frontEnds {
			for role, names := range (texts{"in by ": ways.in, "out by ": ways.out, "setup by ": ways.setup}) {
				for name := range strings.FieldsSeq(names) {
					if !played[role+name] {
						t.Errorf("--%s has no cells for %s", listener, role+name)
					}
				}
			}
		}
		cells, _ = table(false)
		for _, c := range cells {
			if !played[c.rule.name+" "+c.out.name] || !played[c.in.name+" "+c.out.name] {
				t.Fatalf("with -short, the way out %s misses %s or %s", c.out.name, c.rule.name, c.in.name)
			}
		}
	})
}

// productRules returns the flags of `queue create` and `queue send`, and the configs and headers of
// queues. TestConfigurationPage generates the configs' page from the product.
func productRules(t *testing.T) (names []string) {
	for _, command := range []string{"create", "send"} {
		help := output(t, "queue", command, "--help")
		help = regexp.MustCompile(`(?m)^(Connection|Schema registry)\n( .*\n)*`).ReplaceAllString(help, "")
		for _, flag := range matches(`(?m)^  (?:-\w, |    )?--(?:\[no-\])?([a-z0-9-]+)`, help) {
			names = append(names, command+"--"+flag)
		}
	}
	page := read(t, "docs/configuration.md")
	names = append(names, matches("`((?:queue|share|errors\\.deadletterqueue)(?:\\.[a-z]+)+)", page)...)
	source := read(t, "protocol/rules/queueing/*.go") + read(t, "protocol/rules/priority/*.go")
	names = append(names, matches(`= "((?:balsa|queue)(?:\.[a-z]+)+)"`, source)...)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".version") })
}

func wantSame(t *testing.T, list string, product, listed []string) {
	t.Helper()
	for _, name := range product {
		if !slices.Contains(listed, name) {
			t.Errorf("%s has no cells: add it to %s", name, list)
		}
	}
	for _, name := range listed {
		if !slices.Contains(product, name) {
			t.Errorf("the product lacks %s: remove it from %s", name, list)
		}
	}
}

func matches(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func output(t *testing.T, args ...string) string {
	out, err := exec.CommandContext(t.Context(), binary, args...).Output()
	must(t, err)
	return string(out)
}

// read joins the module's files that match a pattern, except tests.
func read(t *testing.T, pattern string) string {
	files, err := filepath.Glob(filepath.Join("..", "..", pattern))
	must(t, err)
	var all []byte
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			text, err := os.ReadFile(file)
			must(t, err)
			all = append(all, text...)
		}
	}
	return string(all)
}
