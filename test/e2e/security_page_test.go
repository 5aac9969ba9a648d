package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"balsa/test/harness"
)

// changing matches what differs from run to run in the outputs of docs/security.md.
var changing = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`\b[A-Z2-7]{26}\b`), "PASSWORD"},
	{regexp.MustCompile(`in \d+\.\d+ s`), "in 0.00 s"},
	{regexp.MustCompile(`orders/\d`), "orders/0"},
	{regexp.MustCompile(`(?m)^% Reading configuration.*\n?`), ""}, // kcat says so on standard error
}

// TestSecurityPage runs the stories of docs/security.md as they are written, and compares the
// outputs. Only the ports and the directory of the cluster are others. Commands are left out if this
// machine lacks kcat or boto3; `make sqs` runs the test with both.
func TestSecurityPage(t *testing.T) {
	for _, heading := range []string{"Three nodes, two users, five minutes", "Two teams on one cluster"} {
		t.Run(heading, func(t *testing.T) { tellStory(t, heading) })
	}
}

// runnable says whether this machine has the client that a command needs.
func runnable(t *testing.T, command string) bool {
	t.Helper()
	switch {
	case strings.Contains(command, "kcat -"):
		_, err := exec.LookPath("kcat")
		return err == nil
	case strings.HasPrefix(command, "python3 "):
		return exec.CommandContext(t.Context(), "python3", "-c", "import boto3").Run() == nil
	}
	return true
}

func tellStory(t *testing.T, heading string) {
	t.Helper()
	root, err := harness.Root()
	must(t, err)
	page, err := os.ReadFile(filepath.Join(root, "docs", "security.md"))
	must(t, err)
	_, section, found := strings.Cut(string(page), "## "+heading+"\n")
	section, _, more := strings.Cut(section, "\n## ")
	if !found || !more {
		t.Fatal("the section is missing")
	}
	ports, err := harness.FreePorts(304) // node N has the base port plus N, and plus 100, 200 and 300 more
	must(t, err)
	base, home := ports[0]-1, t.TempDir()
	must(t, os.Symlink(balsa, filepath.Join(home, "balsa")))
	cluster := " --dir " + filepath.Join(home, "cluster")

	const mark = "\x01"
	var script strings.Builder
	var commands, outputs []string
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(section, -1) {
		for _, entry := range strings.Split("\n"+block[1], "\n$ ")[1:] {
			command, output, _ := strings.Cut(entry, "\n")
			if input, rest, ok := strings.Cut(output, "\nEND\n"); ok { // a here-document
				command, output = command+"\n"+input+"\nEND", rest
			}
			if !runnable(t, command) {
				continue
			}
			commands, outputs = append(commands, command), append(outputs, strings.TrimSuffix(output, "\n"))
			if strings.HasPrefix(command, "scripts/cluster.sh") {
				command += cluster
			}
			if strings.Contains(command, "cluster.sh up") {
				command += " --base-port " + strconv.Itoa(base)
			}
			command = strings.NewReplacer("> ", "> "+home+"/", "-F ", "-F "+home+"/").Replace(command)
			fmt.Fprintf(&script, "printf '%s'\n%s\n", mark, command)
		}
	}
	ported := func(text string) string {
		for i := 1; i <= 3; i++ {
			text = strings.ReplaceAll(text, fmt.Sprint("127.0.0.1:", 19090+i), fmt.Sprint("127.0.0.1:", base+i))
		}
		return text
	}

	shell := exec.CommandContext(t.Context(), "bash", "-c", ported(script.String()))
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
	if len(got) != len(commands) {
		t.Fatalf("%d outputs for %d commands:\n%s", len(got), len(commands), out)
	}
	for i, command := range commands {
		said, want := strings.TrimSuffix(got[i], "\n"), ported(outputs[i])
		for _, c := range changing {
			said, want = c.pattern.ReplaceAllString(said, c.with), c.pattern.ReplaceAllString(want, c.with)
		}
		if said != want {
			t.Errorf("$ %s\n%s\nthe page has\n%s", command, said, want)
		}
	}
}
