package commands

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/internal/testenv"
)

func TestComplete(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "orders", "other"))
	t.Setenv("BALSA_BROKERS", strings.Join(k.Cluster.ListenAddrs(), ","))
	for _, test := range []struct {
		typed string // up to the cursor
		want  string
	}{
		{"topi", "topic"},
		{"topic d", "describe delete"},
		{"topic create o", ""},
		{"topic alter o", "orders other"},
		{"topic alter orders o", ""},
		{"topic describe o", "orders other"},
		{"consume orders oth", "other"},
		{"produce --brokers 127.0.0.1:1 o", ""},
		{"produce ord", "orders"},
		{"produce orders o", ""}, // a file
		{"produce orders --acks ", "all 1 0"},
		{"produce orders --acks all --compr", "--compression"},
		{"completion ", "bash zsh fish"},
		{"comple", "completion"},
		{"produce orders --acks=", "--acks=all --acks=1 --acks=0"},
		{"help topic d", "describe delete"},
		{"help topi", "topic"},
	} {
		words := strings.Split(test.typed, " ")
		stdout, stderr, code := clitest.Balsa(t, "", append([]string{"complete", "--"}, words...)...)
		var got []string
		for line := range strings.Lines(stdout) {
			word, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
			got = append(got, word)
		}
		if strings.Join(got, " ") != test.want || code != cli.ExitOK {
			t.Errorf("%q: got %q, want %q (exit code %d, %s)", test.typed, got, test.want, code, stderr)
		}
	}
}

// inShell runs a script in a shell that finds balsa, and returns what it prints.
func inShell(t *testing.T, shell, script string, args ...string) string {
	t.Helper()
	path := testenv.Tool(t, shell)
	folder := t.TempDir()
	if err := os.Symlink(os.Args[0], filepath.Join(folder, "balsa")); err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), path, append([]string{"-c", script}, args...)...)
	command.Env = append(os.Environ(), "TEST_BALSA_MAIN=1", "HOME="+folder, "PATH="+folder+":"+os.Getenv("PATH"))
	out, err := command.CombinedOutput()
	if err != nil {
		t.Errorf("%s %q: %v, %s", shell, args, err, out)
	}
	return string(out)
}

func TestCompletionInBash(t *testing.T) {
	t.Parallel()
	for words, want := range map[string]string{ // as bash breaks them, with the spaces of the line
		"balsa queue re":                                        "receive resume redrive\n",
		"balsa produce x --acks|=|a":                            "all\n",
		"balsa produce x --acks|=":                              "all 1 0\n",
		"balsa consume x --brokers|=|127.0.0.1|:|1 --output te": "text\n",
		"balsa queue ack --brokers 127.0.0.1|:|1 --output j":    "json\n",
		"balsa produce x -K : --acks|=|a":                       "all\n",
	} {
		got := inShell(t, "bash", `
			eval "$(balsa completion bash)"
			COMP_LINE=${1//|/} COMP_WORDS=(${1//|/ }) COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
			_balsa; echo "${COMPREPLY[@]}"`, "bash", words)
		if got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

// Outside the line editor zsh has no completion, so the test stands in for its functions.
func TestCompletionInZsh(t *testing.T) {
	t.Parallel()
	for words, want := range map[string]string{
		"balsa queue re":           "receive resume redrive\n",
		"balsa produce x --acks=a": "--acks=all\n",
		"balsa produce x ":         "files\n",
	} {
		got := inShell(t, "zsh", `
			compdef() { }
			compadd() { print -r -- $words_found }
			_files() { print files }
			source <(balsa completion zsh)
			words=("${(@s: :)1}") CURRENT=$#words
			_balsa`, "zsh", words)
		if got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestCompletionInFish(t *testing.T) {
	t.Parallel()
	for words, want := range map[string]string{
		"balsa queue re":           "receive redrive resume\n",
		"balsa produce x --acks=a": "--acks=all\n",
	} {
		got := inShell(t, "fish", `
			balsa completion fish | source
			echo (complete -C $argv[1] | string replace -r "\t.*" "")`, words)
		if got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}
