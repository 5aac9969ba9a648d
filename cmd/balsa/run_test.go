package main

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/testenv"
)

// kafka is an in-process Kafka of three brokers that the commands under test talk to.
type kafka struct {
	*testing.T
	cluster *kfake.Cluster // nil for a broker of newBalsa
	brokers string
}

func newKafka(t *testing.T, opts ...kfake.Opt) *kafka {
	t.Helper()
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &kafka{T: t, cluster: cluster, brokers: strings.Join(cluster.ListenAddrs(), ",")}
}

// newBalsa starts a node of balsa, for commands that need more than kfake has.
func newBalsa(t *testing.T, opts ...broker.Option) *kafka {
	t.Helper()
	return &kafka{T: t, brokers: broker.Start(t, opts...).Addresses()[0]}
}

// balsa runs a command with the cluster's address.
func (k *kafka) balsa(input string, args ...string) (stdout, stderr string, code cli.ExitCode) {
	k.Helper()
	return balsa(k.T, input, append(args, "--brokers", k.brokers)...)
}

// must runs a command that has to succeed, and returns its output.
func (k *kafka) must(input string, args ...string) string {
	k.Helper()
	stdout, stderr, code := k.balsa(input, args...)
	if code != cli.ExitOK {
		k.Fatalf("balsa %s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout
}

// produce writes records with fixed timestamps.
func (k *kafka) produce(records ...*kgo.Record) {
	k.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.brokers, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		k.Fatal(err)
	}
	defer client.Close()
	for i, record := range records {
		if record.Timestamp.IsZero() {
			record.Timestamp = time.UnixMilli(1_700_000_000_000 + int64(i)*1000)
		}
		// One by one, so that the batches and offsets do not depend on timing.
		if err := client.ProduceSync(k.Context(), record).FirstErr(); err != nil {
			k.Fatal(err)
		}
	}
}

func balsa(t *testing.T, input string, args ...string) (stdout, stderr string, code cli.ExitCode) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out, errs lockedBuffer // the commands of --exec write side by side
	code = run(ctx, args, &cli.Streams{In: strings.NewReader(input), Out: &out, Err: &errs})
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Fatalf("balsa %s did not end", strings.Join(args, " "))
	}
	return out.String(), errs.String(), code
}

// background starts a command, and returns its two outputs as one and a channel for its exit code.
func background(ctx context.Context, args ...string) (*lockedBuffer, <-chan cli.ExitCode) {
	output, ended := new(lockedBuffer), make(chan cli.ExitCode, 1)
	go func() { ended <- run(ctx, args, &cli.Streams{In: strings.NewReader(""), Out: output, Err: output}) }()
	return output, ended
}

// outcome is how a command has ended.
type outcome struct {
	t       *testing.T
	command string
	stderr  string
	code    cli.ExitCode
}

// try runs a command whose exit code and standard error are to be checked.
func try(t *testing.T, input string, args ...string) outcome {
	t.Helper()
	_, stderr, code := balsa(t, input, args...)
	return outcome{t, strings.Join(args, " "), stderr, code}
}

func (k *kafka) try(input string, args ...string) outcome {
	k.Helper()
	return try(k.T, input, append(args, "--brokers", k.brokers)...)
}

// exits checks the exit code, and that standard error contains each of the texts.
func (o outcome) exits(code cli.ExitCode, texts ...string) {
	o.t.Helper()
	missing := func(text string) bool { return !strings.Contains(o.stderr, text) }
	if o.code != code || slices.ContainsFunc(texts, missing) {
		o.t.Errorf("balsa %.300s: exit code %d, want %d and %q in:\n%.2000s", o.command, o.code, code, texts, o.stderr)
	}
}

// fails is like exits, for any exit code but that of success.
func (o outcome) fails(texts ...string) {
	o.t.Helper()
	if o.code == cli.ExitOK {
		o.t.Errorf("balsa %s succeeds", o.command)
	}
	o.exits(o.code, texts...)
}

// transcript collects commands with their output.
type transcript struct {
	*kafka
	text strings.Builder
}

func (s *transcript) run(input string, args ...string) {
	s.Helper()
	stdout, stderr, code := s.balsa(input, args...)
	s.text.WriteString("$ balsa " + strings.Join(args, " ") + "\n" + stdout)
	for line := range strings.Lines(stderr) {
		s.text.WriteString("! " + line)
	}
	if code != cli.ExitOK {
		s.text.WriteString("exit code " + string('0'+rune(code)) + "\n")
	}
	s.text.WriteString("\n")
}

// coordinator matches the coordinator of a group, which kfake chooses at random.
var coordinator = regexp.MustCompile(`(coordinator(?:": )? ?)\d`)

// unstable matches the parts of outputs that change from run to run.
var unstable = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "127.0.0.1:PORT"},
	{regexp.MustCompile(`id [A-Za-z0-9_-]{22}`), "id TOPIC-ID"},
	{regexp.MustCompile(`"id": "[A-Za-z0-9_-]{22}"`), `"id": "TOPIC-ID"`},
	{regexp.MustCompile(`in \d+\.\d+ s`), "in 0.00 s"},
	{regexp.MustCompile(`"seconds": [0-9.e-]+`), `"seconds": 0`},
	{regexp.MustCompile(`balsa-cli-[0-9a-f]{32}`), "balsa-cli-MEMBER"},
	{regexp.MustCompile(`\bAg[\w-]{28,}`), "RECEIPT"},
	{regexp.MustCompile(`"locked_until":\d+`), `"locked_until":0`},
	{regexp.MustCompile(`\d+d\d+h`), "1d1h"},
	{regexp.MustCompile(`OLDEST +`), "OLDEST  "}, // the column is as wide as the age
	{regexp.MustCompile(`[\d-]{10} [\d:]{8} [+-]\d\d:\d\d`), "LOCAL-TIME"},
	{regexp.MustCompile(`only now\): [A-Z2-7]{26}`), "only now): RANDOM"},
	{regexp.MustCompile(`"password": "[A-Z2-7]{26}"`), `"password": "RANDOM"`},
	{regexp.MustCompile(`"oldest_seconds": \d[0-9.]+`), `"oldest_seconds": 1`},
}

// golden compares text with testdata/name.golden.
func golden(t *testing.T, name, text string) {
	t.Helper()
	for _, u := range unstable {
		text = u.pattern.ReplaceAllString(text, u.with)
	}
	testenv.Golden(t, filepath.Join("testdata", name+".golden"), text)
}
