//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"balsa/broker"
	"balsa/internal/testenv"
	"balsa/test/harness"
)

// These tests run the commands of the manual as they are written, and compare the outputs. Only the
// ports and the directories are others. Commands are left out if this machine lacks their client;
// `make sqs` runs the story of the two teams with boto3.

func TestSecurityPage(t *testing.T) {
	t.Parallel()
	for _, heading := range []string{"Three nodes, two users, five minutes", "Two teams on one cluster"} {
		t.Run(heading, func(t *testing.T) {
			_, section, _ := strings.Cut(readPage(t, "docs/security.md"), "## "+heading+"\n")
			section, _, _ = strings.Cut(section, "\n## ")
			tell(t, stepsOf(t, section), nil)
		})
	}
}

// The pages for a new user go on where the one before ends, on one server.
func TestFirstPages(t *testing.T) {
	t.Parallel()
	steps := []step{{"scripts/cluster.sh up --nodes 1 --sqs", "..."}, {"export BALSA_BROKERS=localhost:9092", ""}}
	for _, page := range []string{"README.md", "docs/first-steps.md", "docs/queues.md", "docs/fan-out.md", "docs/jobs.md"} {
		steps = append(steps, stepsOf(t, readPage(t, page))...)
	}
	tell(t, steps, nil)
}

func TestRabbitMQPages(t *testing.T) {
	t.Parallel()
	if !hasModule(t, "pika") {
		testenv.Missing(t, "pika is not installed")
	}
	_, moving, _ := strings.Cut(readPage(t, "docs/moving.md"), "## From RabbitMQ\n")
	moving, _, _ = strings.Cut(moving, "\n## ")
	moving = strings.ReplaceAll(moving, "definitions.json", "protocol/client/rabbitmq/testdata/rabbitmq-4.json")
	steps := []step{{"scripts/cluster.sh up --nodes 1 --amqp", "..."}, {"export BALSA_BROKERS=localhost:9092", ""}}
	tell(t, append(steps, stepsOf(t, readPage(t, "docs/amqp.md")+moving)...), nil)
}

func TestRegistryPage(t *testing.T) {
	t.Parallel()
	steps := []step{{"scripts/cluster.sh up --nodes 1 --registry", "..."}, {"export BALSA_BROKERS=localhost:9092", ""}}
	tell(t, append(steps, stepsOf(t, readPage(t, "docs/registry.md"))...), nil)
}

// A balsa plays Kafka's part, and the copy ends by itself in place of running beside the other commands.
func TestMovingFromKafkaPage(t *testing.T) {
	t.Parallel()
	_, section, _ := strings.Cut(readPage(t, "docs/moving.md"), "## From Kafka\n")
	section, _, _ = strings.Cut(section, "\n### ")
	source := broker.Start(t).Addresses()[0]
	section = strings.NewReplacer("kafka-1:9092", source, "balsa-1:9092", "localhost:9092").Replace(section)
	section = strings.ReplaceAll(section, "\n   ", "\n") // the commands stand in a list
	steps := append([]step{
		{"scripts/cluster.sh up --nodes 1", "..."},
		{"balsa topic create orders --partitions 3 -b " + source, "..."},
		{"echo paid | balsa produce payments -b " + source, "..."},
	}, stepsOf(t, section)...)
	run := &steps[3]
	note, _, _ := strings.Cut(run.output, "\n")
	run.command, run.output = run.command+" --once", note+"\n..."
	tell(t, steps, nil)
}

func TestSchedulesPage(t *testing.T) {
	t.Parallel()
	steps := []step{{"scripts/cluster.sh up --nodes 1", "..."}, {"export BALSA_BROKERS=localhost:9092", ""}}
	tell(t, append(steps, stepsOf(t, readPage(t, "docs/schedules.md"))...), []mask{{regexp.MustCompile(`[\d-]{10} (03:00:00) \+0[12]:00 \(.*\)`), "$1"}})
}

// Leaders and replicas are placed differently in each run, so numbers are not compared, except in
// lines of one word.
func TestClusterPage(t *testing.T) {
	t.Parallel()
	tell(t, stepsOf(t, readPage(t, "docs/cluster.md")), []mask{
		{regexp.MustCompile(`cluster [\w-]{22}`), "cluster ID"},
		{regexp.MustCompile(`[\d.]+ (B|KiB|MiB)`), "SIZE"},
		{regexp.MustCompile(`(?m)^ +| +$`), ""},
		{regexp.MustCompile(`\d[\d.,]* +| +\d[\d.,]*`), " "},
		{regexp.MustCompile(`(partition|replica|change)s?`), "$1"},
		{regexp.MustCompile(` +`), " "},
	})
}

// step is a command of a page with its output. A line "..." stands for any lines.
type step struct{ command, output string }

// mask replaces a part of an output that differs from run to run.
type mask struct {
	pattern *regexp.Regexp
	with    string
}

var changing = []mask{
	{regexp.MustCompile(`\b[A-Z2-7]{26}\b`), "PASSWORD"},
	{regexp.MustCompile(`in \d+\.\d+ s`), "in 0.00 s"},
	{regexp.MustCompile(`orders/\d`), "orders/0"},
	{regexp.MustCompile(`(?m)^% Reading configuration.*\n?`), ""}, // kcat says so on standard error
	// A command reports its progress if it takes longer than cli.ProgressInterval.
	{regexp.MustCompile(`(?m)^((read|checked) [\d.]+ \w+|\S+ records? (read|sent|\(.*\) so far.*))\n`), ""},
	{regexp.MustCompile(`(?m)^the nodes have been at work for .*\n`), ""},
	{regexp.MustCompile(`RECEIPT +`), "RECEIPT "},
	{regexp.MustCompile(`(?m)^A[\w-]{28,} +`), "RECEIPT "},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}\S+ +`), "TIME "},
	{regexp.MustCompile(`DIED +`), "DIED "},
	{regexp.MustCompile(`(?m)^history .*`), "history"},
	{regexp.MustCompile(`WORKERS +IN +OUT`), "WORKERS IN OUT"},
	{regexp.MustCompile(`(?m)(\ds) +\d+( +(-|[\d.]+/s)){2}  \S+$`), "$1"}, // the activity of a queue
	{regexp.MustCompile(`(?m)  (\d+m)?\d+s$`), "  AGE"},
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	root, err := harness.Root()
	must(t, err)
	page, err := os.ReadFile(filepath.Join(root, name))
	must(t, err)
	return string(page)
}

// stepsOf returns the commands in the console blocks of a text that can run here.
func stepsOf(t *testing.T, text string) []step {
	t.Helper()
	var steps []step
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(text, -1) {
		for _, entry := range strings.Split("\n"+strings.ReplaceAll(block[1], "\\\n", ""), "\n$ ")[1:] {
			command, output, _ := strings.Cut(entry, "\n")
			if input, rest, ok := strings.Cut(strings.TrimSuffix(output, "\n")+"\n", "\nEND\n"); ok {
				// It is a here-document.
				command, output = command+"\n"+input+"\nEND", rest
			}
			if strings.HasPrefix(command, "curl ") { // the pages leave out the XML
				command, output = command+" --silent --fail", "..."
			}
			if runnable(t, command) {
				steps = append(steps, step{command, strings.TrimSuffix(output, "\n")})
			}
		}
	}
	if len(steps) < 3 {
		t.Fatalf("found only %d commands", len(steps))
	}
	return steps
}

// runnable is false for a command that builds, runs a server in the foreground, or needs another
// machine or a missing client.
func runnable(t *testing.T, command string) bool {
	t.Helper()
	for _, client := range []string{"kcat", "curl"} {
		if _, err := exec.LookPath(client); err != nil && strings.Contains(command, client+" ") {
			return without(t, client)
		}
	}
	if strings.HasPrefix(command, "python3 ") && !strings.Contains(command, "import pika") {
		return hasModule(t, "boto3") || without(t, "boto3")
	}
	return strings.HasSuffix(command, " &") || !regexp.MustCompile(`^(make|export PATH|balsa server)\b|10\.0\.0\.`).MatchString(command)
}

func hasModule(t *testing.T, name string) bool {
	return exec.CommandContext(t.Context(), "python3", "-c", "import "+name).Run() == nil
}

// without leaves out a command whose client is missing, unless every check must run.
func without(t *testing.T, client string) bool {
	t.Helper()
	if testenv.Strict() {
		testenv.Missing(t, client+" is not installed")
	}
	return false
}

// tell runs the steps in one shell. Each must print its output, after the masks were applied to both.
func tell(t *testing.T, steps []step, masks []mask) {
	t.Helper()
	root, err := harness.Root()
	must(t, err)
	ports, err := harness.FreePorts(604) // node N has the base port plus N, and plus 100 to 600 more
	must(t, err)
	base, home := ports[0]-1, t.TempDir()
	must(t, os.Symlink(balsa, filepath.Join(home, "balsa")))
	cluster := " --dir " + filepath.Join(home, "cluster")
	addresses := []string{"localhost:9092", fmt.Sprint("127.0.0.1:", base+1), "localhost:9324", fmt.Sprint("127.0.0.1:", base+201)}
	addresses = append(addresses, "localhost:5672", fmt.Sprint("127.0.0.1:", base+401))
	addresses = append(addresses, "localhost:8081", fmt.Sprint("127.0.0.1:", base+601))
	for i := 1; i <= 4; i++ {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", 19090+i), fmt.Sprint("127.0.0.1:", base+i))
	}
	ported := strings.NewReplacer(addresses...).Replace

	const mark = "\x01"
	var script strings.Builder
	for _, s := range steps {
		command := ported(s.command)
		if strings.HasPrefix(command, "scripts/cluster.sh") {
			command += cluster
		}
		if strings.Contains(command, "cluster.sh up") {
			command += " --base-port " + strconv.Itoa(base)
		}
		if strings.HasPrefix(command, "curl ") {
			command += " || exit"
		}
		command = strings.NewReplacer(" > ", " > "+home+"/", "-F ", "-F "+home+"/").Replace(command)
		fmt.Fprintf(&script, "printf '%s'\n%s\n", mark, command)
	}
	shell := exec.CommandContext(t.Context(), "bash", "-c", script.String())
	shell.Dir = root
	shell.Env = append(os.Environ(), "BALSA_BINARY="+balsa, "XDG_CONFIG_HOME="+filepath.Join(home, "config"), "PATH="+home+":"+os.Getenv("PATH"))
	t.Cleanup(func() { // also if a command failed
		wipe := exec.Command("bash", "-c", "scripts/cluster.sh wipe"+cluster)
		wipe.Dir, wipe.Env = shell.Dir, shell.Env
		_ = wipe.Run()
	})
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Errorf("%v", err)
	}
	got := strings.Split(string(out), mark)[1:]
	if len(got) != len(steps) {
		t.Fatalf("%d outputs for %d commands:\n%s", len(got), len(steps), out)
	}
	for i, s := range steps {
		if !matches(got[i], ported(s.output), slices.Concat(changing, masks)) {
			t.Errorf("$ %s\n%sthe page has\n%s", s.command, got[i], ported(s.output))
		}
	}
}

func matches(said, page string, masks []mask) bool {
	for _, m := range masks {
		said, page = m.pattern.ReplaceAllString(said, m.with), m.pattern.ReplaceAllString(page, m.with)
	}
	pattern := regexp.MustCompile(`(?m)^\\\.\\\.\\\.$\n?`).ReplaceAllString(regexp.QuoteMeta(page), `(?s:.*)`)
	return regexp.MustCompile(`^` + pattern + `\n?$`).MatchString(said)
}
