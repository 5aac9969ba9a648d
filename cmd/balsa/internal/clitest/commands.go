package clitest

import (
	"bytes"
	"context"
	"errors"
	"io"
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
	"balsa/server/config"
)

// Kafka is an in-process Kafka of three brokers that the commands under test talk to.
type Kafka struct {
	*testing.T
	Cluster *kfake.Cluster // nil for a broker of NewBalsa
	Brokers string
}

// NewKafka starts a fake Kafka, which ends with the test.
func NewKafka(t *testing.T, opts ...kfake.Opt) *Kafka {
	t.Helper()
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &Kafka{T: t, Cluster: cluster, Brokers: strings.Join(cluster.ListenAddrs(), ",")}
}

// NewBalsa starts a node of balsa, for commands that need more than kfake has.
func NewBalsa(t *testing.T, opts ...broker.Option) *Kafka {
	t.Helper()
	return &Kafka{T: t, Brokers: broker.Start(t, opts...).Addresses()[0]}
}

// Balsa runs a command with the cluster's address.
func (k *Kafka) Balsa(input string, args ...string) (stdout, stderr string, code cli.ExitCode) {
	k.Helper()
	return Balsa(k.T, input, append(args, "--brokers", k.Brokers)...)
}

// Must runs a command that has to succeed, and returns its output.
func (k *Kafka) Must(input string, args ...string) string {
	k.Helper()
	stdout, stderr, code := k.Balsa(input, args...)
	if code != cli.ExitOK {
		k.Fatalf("balsa %s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout
}

// Produce writes records with fixed timestamps.
func (k *Kafka) Produce(records ...*kgo.Record) {
	k.Helper()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(k.Brokers, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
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

// Balsa runs a command line with an input.
func Balsa(t *testing.T, input string, args ...string) (stdout, stderr string, code cli.ExitCode) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out, errs LockedBuffer // the commands of --exec write side by side
	code = run(ctx, args, &cli.Streams{In: strings.NewReader(input), Out: &out, Err: &errs})
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Fatalf("balsa %s did not end", strings.Join(args, " "))
	}
	return out.String(), errs.String(), code
}

// Background starts a command, and returns its two outputs as one and a channel for its exit code.
func Background(ctx context.Context, args ...string) (*LockedBuffer, <-chan cli.ExitCode) {
	output, ended := new(LockedBuffer), make(chan cli.ExitCode, 1)
	go func() { ended <- run(ctx, args, &cli.Streams{In: strings.NewReader(""), Out: output, Err: output}) }()
	return output, ended
}

// Outcome is how a command has ended.
type Outcome struct {
	t       *testing.T
	command string
	stderr  string
	code    cli.ExitCode
}

// Try runs a command whose exit code and standard error are to be checked.
func Try(t *testing.T, input string, args ...string) Outcome {
	t.Helper()
	_, stderr, code := Balsa(t, input, args...)
	return Outcome{t, strings.Join(args, " "), stderr, code}
}

// Try is [Try] with the cluster's address.
func (k *Kafka) Try(input string, args ...string) Outcome {
	k.Helper()
	return Try(k.T, input, append(args, "--brokers", k.Brokers)...)
}

// Exits checks the exit code, and that standard error contains each of the texts.
func (o Outcome) Exits(code cli.ExitCode, texts ...string) {
	o.t.Helper()
	missing := func(text string) bool { return !strings.Contains(o.stderr, text) }
	if o.code != code || slices.ContainsFunc(texts, missing) {
		o.t.Errorf("balsa %.300s: exit code %d, want %d and %q in:\n%.2000s", o.command, o.code, code, texts, o.stderr)
	}
}

// Fails is like Exits, for any exit code but that of success.
func (o Outcome) Fails(texts ...string) {
	o.t.Helper()
	if o.code == cli.ExitOK {
		o.t.Errorf("balsa %s succeeds", o.command)
	}
	o.Exits(o.code, texts...)
}

// Transcript collects commands with their output.
type Transcript struct {
	*Kafka
	Text strings.Builder
}

// Run runs a command, and adds it to the text.
func (s *Transcript) Run(input string, args ...string) {
	s.Helper()
	stdout, stderr, code := s.Balsa(input, args...)
	s.Text.WriteString("$ balsa " + strings.Join(args, " ") + "\n" + stdout)
	for line := range strings.Lines(stderr) {
		s.Text.WriteString("! " + line)
	}
	if code != cli.ExitOK {
		s.Text.WriteString("exit code " + string('0'+rune(code)) + "\n")
	}
	s.Text.WriteString("\n")
}

// Coordinator matches the coordinator of a group, which kfake chooses at random.
var Coordinator = regexp.MustCompile(`(coordinator(?:": )? ?)\d`)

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

// Golden compares text with testdata/name.golden.
func Golden(t *testing.T, name, text string) {
	t.Helper()
	for _, u := range unstable {
		text = u.pattern.ReplaceAllString(text, u.with)
	}
	testenv.Golden(t, filepath.Join("testdata", name+".golden"), text)
}

// Omits checks that a command succeeds without printing a text.
func (k *Kafka) Omits(command, text string) {
	k.Helper()
	if stdout := k.Must("", strings.Fields(command)...); strings.Contains(stdout, text) {
		k.Errorf("balsa %s prints %q:\n%s", command, text, stdout)
	}
}

// Says runs a command, and checks that its two outputs together have some texts. A text that begins
// with ! must be missing.
func (k *Kafka) Says(input, command string, texts ...string) {
	k.Helper()
	stdout, stderr, _ := k.Balsa(input, strings.Fields(command)...)
	for _, text := range texts {
		if text, missing := strings.CutPrefix(text, "!"); strings.Contains(stdout+stderr, text) == missing {
			k.Errorf("balsa %s: %q is there: %v\n%s%s", command, text, missing, stdout, stderr)
		}
	}
}

// Commands runs command lines whose arguments have no spaces.
func (s *Transcript) Commands(lines ...string) {
	s.Helper()
	for _, line := range lines {
		s.Run("", strings.Fields(line)...)
	}
}

// SaveRegistry gives the test a profile with the registry of [SecuredRegistry].
func (k *Kafka) SaveRegistry(s config.Schemas) {
	k.Setenv("XDG_CONFIG_HOME", k.TempDir())
	k.Must("", "profile", "save", "--schema-registry", s.SchemaRegistry, "--schema-registry-user", "ada",
		"--schema-registry-password-file", s.SchemaRegistryPasswordFile,
		"--schema-registry-ca-file", s.SchemaRegistryCAFile)
}

// With runs a command with streams of the test, and returns its standard error.
func (k *Kafka) With(ctx context.Context, std cli.Streams, args ...string) (stderr string, code cli.ExitCode) {
	var errs bytes.Buffer
	std.Err = &errs
	if std.In == nil {
		std.In = strings.NewReader("")
	}
	if std.Out == nil {
		std.Out = io.Discard
	}
	code = run(ctx, append(args, "--brokers", k.Brokers), &std)
	return errs.String(), code
}
