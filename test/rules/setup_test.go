//go:build e2e

package rules

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
)

// option is a setting in the words of each way to create a queue. A nil field means that this way has
// no word for it.
type option struct {
	name, suffix string // suffix ends the queue's name
	flags        string // NAME=VALUE or NAME, for the command, the file and the variable
	form         texts  // of the console; an empty value clears a checkbox
	attributes   texts  // of CreateQueue
	arguments    fields // of queue.declare
	want         texts  // configs of the topic and the group
}

// sharedLetters is a dead-letter queue that exists before the table begins.
const sharedLetters = "letters"

func options() []option {
	return []option{
		{name: "none", form: texts{}, attributes: texts{}, arguments: fields{}},
		{
			name: "fifo", suffix: ".fifo", form: texts{}, attributes: texts{"FifoQueue": "true"}, arguments: fields{},
			want: texts{"share.ordering": "key", "queue.deduplication": "id"},
		},
		{
			name: "visibility", flags: "visibility=5m", form: texts{"visibility": "5m"},
			attributes: texts{"VisibilityTimeout": "300"}, want: texts{queue.ConfigVisibility: "300000"},
		},
		{
			name: "ttl", flags: "ttl=1h", form: texts{"ttl": "1h"},
			attributes: texts{"MessageRetentionPeriod": "3600"}, arguments: fields{"x-message-ttl": int32(3_600_000)},
			want: texts{"cleanup.policy": "ack,delete", "retention.ms": "3600000"},
		},
		{
			name: "max-deliveries", flags: "max-deliveries=3", form: texts{"deliveries": "3"},
			arguments: fields{"x-delivery-limit": int32(2)}, want: texts{queue.ConfigMaxDeliveries: "3"},
		},
		{
			name: "dead-letters", flags: "max-deliveries=3 dead-letters=" + sharedLetters,
			attributes: texts{"RedrivePolicy": `{"maxReceiveCount": 3,
				"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:` + sharedLetters + `"}`},
			want: texts{queue.ConfigMaxDeliveries: "3", queue.ConfigDeadLetters: sharedLetters},
		},
		{
			name: "no-dead-letters", flags: "no-dead-letters", form: texts{"letters": ""},
			attributes: texts{}, arguments: fields{}, want: texts{queue.ConfigDeadLetters: ""},
		},
		{name: "ordered", flags: "ordered", form: texts{"ordered": "on"}, want: texts{"share.ordering": "key"}},
		{
			name: "content", flags: "deduplicate=content",
			attributes: texts{"queue.deduplication": "content"}, want: texts{"queue.deduplication": "content"},
		},
		{
			name: "unique", flags: "unique", form: texts{"unique": "on"},
			attributes: texts{"queue.deduplication": "id", "queue.deduplication.until": "done"},
			want:       texts{"queue.deduplication": "id", "queue.deduplication.until": "done"},
		},
		{
			name: "key-limits", flags: "fair per-key=2 rate=5/1m",
			form:       texts{"fair": "on", "per-key": "2", "rate": "5/1m"},
			attributes: texts{"share.fair": "true", "share.key.max.in.flight": "2", "share.key.rate": "5/1m"},
			want:       texts{"share.fair": "true", "share.key.max.in.flight": "2", "share.key.rate": "5/1m"},
		},
		{
			name: "length", flags: "max-messages=7 max-bytes=99 overflow=reject-publish",
			arguments: fields{
				"x-max-length": int32(7), "x-max-length-bytes": int32(99), "x-overflow": "reject-publish",
			},
			want: texts{"queue.max.messages": "7", "queue.max.bytes": "99", "queue.overflow": "reject-publish"},
		},
		{
			name: "max-priority", flags: "max-priority=9",
			arguments: fields{"x-max-priority": int32(9)}, want: texts{maxPriority: "9"},
		},
		{
			name: "flags-only", flags: "max-in-flight=7 deduplicate=id window=1h",
			want: texts{queue.ConfigMaxInFlight: "7", queue.ConfigWindow: "3600000"},
		},
	}
}

// declaration is a queue to set up.
type declaration struct {
	option
	queue string
	err   error // of the last way
}

type setupWay struct {
	name    string
	can     func(option) bool
	declare func(*client, []*declaration)
}

func setupWays() []setupWay {
	always := func(option) bool { return true }
	return []setupWay{
		{"file", always, declareByFile},
		{"variable", always, declareByVariable},
		{"command", always, concurrently(declareByCommand)},
		{"console", func(o option) bool { return o.form != nil }, concurrently(declareByConsole)},
		{"sqs", func(o option) bool { return o.attributes != nil }, concurrently(declareBySQS)},
		{"amqp", func(o option) bool { return o.arguments != nil }, concurrently(declareByAMQP)},
	}
}

// TestSetup creates a queue in one way, which must set the option. Then it declares the same queue in
// a second way, which must succeed and change nothing.
func TestSetup(t *testing.T) {
	t.Parallel()
	c := startNode(t).connect(t)
	_, err := c.queues.Create(t.Context(), queue.Spec{Name: sharedLetters, NoDeadLetters: true})
	must(t, err)
	firsts, seconds := map[string][]*declaration{}, map[string][]*declaration{}
	for _, o := range options() {
		for _, first := range setupWays() {
			for _, second := range setupWays() {
				// The file and the variable differ only in syntax, so -short pairs the variable with itself.
				paired := !testing.Short() || (first.name == "variable") == (second.name == "variable")
				if paired && first.can(o) && second.can(o) {
					d := &declaration{option: o, queue: o.name + "_" + first.name + "_" + second.name + o.suffix}
					firsts[first.name] = append(firsts[first.name], d)
					seconds[second.name] = append(seconds[second.name], d)
				}
			}
		}
	}
	created := map[string]texts{}
	for _, way := range setupWays() {
		way.declare(c, firsts[way.name])
		for _, d := range firsts[way.name] {
			if d.err != nil {
				t.Fatalf("create %s: %v", d.queue, d.err)
			}
			created[d.queue] = c.configs(d.queue)
		}
	}
	for _, d := range seconds["command"] {
		// SQS and AMQP have no dead-letter queue by default. The command has, so it says that with a flag.
		if created[d.queue][queue.ConfigDeadLetters] == "" && !strings.Contains(d.flags, "dead-letters") {
			d.flags += " no-dead-letters"
		}
	}
	for _, way := range setupWays() {
		way.declare(c, seconds[way.name])
		for _, d := range seconds[way.name] {
			after := c.configs(d.queue)
			t.Run(d.queue, func(t *testing.T) {
				wantConfigs(t, "after the first way", created[d.queue], d.want)
				must(t, d.err)
				before := created[d.queue]
				for name := range after {
					if _, had := before[name]; !had {
						before[name] = ""
					}
				}
				wantConfigs(t, "after the second way", after, before)
			})
		}
	}
}

// A queue that is also a dead-letter queue has its own options, whether it comes before or after its
// source, both in the text and in the alphabet.
func TestSetupOfDeadLetterQueue(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	own := option{flags: "ttl=1h visibility=5m max-messages=7 max-deliveries=3", want: texts{
		"retention.ms": "3600000", queue.ConfigVisibility: "300000", "queue.max.messages": "7",
		queue.ConfigMaxDeliveries: "3",
	}}
	for _, way := range setupWays()[:2] {
		source := func(name, letters string) *declaration {
			o := option{flags: "dead-letters=" + letters, want: texts{queue.ConfigDeadLetters: letters}}
			return &declaration{queue: name, option: o}
		}
		p := way.name + "-"
		all := []*declaration{
			{queue: p + "a", option: own},
			source(p+"b", p+"a"),
			source(p+"c", p+"d"),
			{queue: p + "d", option: own},
			{queue: p + "e"},
			{queue: p + "e.dead", option: own},
		}
		t.Run(way.name, func(t *testing.T) {
			c := n.connect(t)
			way.declare(c, all)
			for _, d := range all {
				wantConfigs(t, "in "+d.queue, c.configs(d.queue), d.want)
			}
		})
	}
}

// configs returns the configs of a queue's topic and group.
func (c *client) configs(name string) texts {
	s, err := c.queues.Settings(c.Context(), name)
	must(c, err)
	maps.Copy(s.Topic, s.Group)
	return s.Topic
}

func wantConfigs(t *testing.T, where string, got, want texts) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			t.Errorf("%s, %s is %q, want %q", where, name, got[name], want[name])
		}
	}
}

func concurrently(declare func(*client, *declaration) error) func(*client, []*declaration) {
	return func(c *client, all []*declaration) {
		var running errgroup.Group
		running.SetLimit(8)
		for _, d := range all {
			running.Go(func() error {
				d.err = declare(c, d)
				return nil
			})
		}
		must(c, running.Wait())
	}
}

// args returns the arguments of `queue create`.
func (d *declaration) args() []string {
	args := []string{d.queue}
	for flag := range strings.FieldsSeq(d.flags) {
		args = append(args, "--"+flag)
	}
	return args
}

func declareByCommand(c *client, d *declaration) error {
	_, err := c.command(append([]string{"create", "--if-not-exists"}, d.args()...)...)
	return err
}

// declareByConsole accepts the refusal of an existing queue, because the form is for new ones.
func declareByConsole(c *client, d *declaration) error {
	form := url.Values{"name": {d.queue}, "letters": {"on"}}
	for name, value := range d.form {
		if form.Set(name, value); value == "" {
			form.Del(name)
		}
	}
	if err := c.console("/new/queue", form); err != nil && !strings.Contains(err.Error(), "exists") {
		return err
	}
	return nil
}

func declareBySQS(c *client, d *declaration) error {
	return c.sqs("CreateQueue", fields{"QueueName": d.queue, "Attributes": d.attributes}, nil)
}

func declareByAMQP(c *client, d *declaration) error {
	declare := &amqp.QueueDeclare{Queue: d.queue, Durable: true}
	for name, value := range d.arguments {
		declare.Arguments = declare.Arguments.With(name, value)
	}
	conn := c.amqp()
	defer conn.Drop()
	_, err := conn.Call(declare)
	return err
}

func declareByFile(c *client, all []*declaration) {
	lines := []string{"queues:"}
	for _, d := range all {
		lines = append(lines, "  "+d.queue+":")
		for flag := range strings.FieldsSeq(d.flags) {
			name, value, _ := strings.Cut(flag, "=")
			lines = append(lines, fmt.Sprintf("    %s: %s", name, cmp.Or(value, "true")))
		}
	}
	file := filepath.Join(c.TempDir(), "balsa.yaml")
	must(c, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	c.restartWith(all, "BALSA_CONFIG="+file)
}

func declareByVariable(c *client, all []*declaration) {
	var entries []string
	for _, d := range all {
		entries = append(entries, strings.Join(d.args(), " "))
	}
	c.restartWith(all, "BALSA_QUEUES="+strings.Join(entries, "; "))
}

// restartWith returns when the node has created its queues. A node that needs long for that lets
// clients in earlier, but it creates schedules last.
func (c *client) restartWith(all []*declaration, variable string) {
	must(c, c.node.Stop(waitTimeout))
	sentinel, name := rand.Text(), all[0].queue
	schedule := "BALSA_SCHEDULES=" + sentinel + " --paused --cron @yearly --queue " + name + " sentinel"
	c.node.Env = []string{rareGC, variable, schedule}
	ctx, cancel := context.WithTimeout(c.Context(), 3*waitTimeout)
	defer cancel()
	must(c, c.node.cluster.Start(ctx))
	*c = *c.node.connect(c.T)
	c.eventually(func() error { return c.queues.DeleteSchedule(c.Context(), name, sentinel) })
}
