// Package smoke runs the real binary once, on three nodes. It is the only test of `make test` that
// builds the binary; `make e2e` has the others.
package smoke

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/internal/testenv"
	"balsa/test/fixture"
	"balsa/test/harness"
)

const timeout = 2 * time.Minute

func TestThreeNodesSurviveAKill(t *testing.T) {
	f := fixture.New(t, fixture.Options{Name: "smoke"})
	testenv.DependOn(t, sourceOfBinary(f)...)
	binary, err := harness.BuildPackage(f.Dir, "balsa", "./cmd/balsa")
	f.Must(err)
	cluster := f.Start(harness.Options{Binary: binary, Nodes: 3})
	balsa := func(input, command string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(f.Within(timeout), binary, strings.Fields(command)...)
		cmd.Env = append(cmd.Environ(), "BALSA_PROFILE=none", "BALSA_BROKERS="+strings.Join(cluster.Addresses(), ","))
		cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("balsa %s: %v\n%s", command, err, &stderr)
		}
		return string(out)
	}
	balsa("", "topic create events --partitions 3 --replicas 3")
	balsa("", "queue create jobs --partitions 3 --replicas 3")
	write := func(lines string) {
		balsa(lines, "produce events")
		balsa(lines, "queue send jobs")
	}

	write(numbers(0, 100))
	f.Must(cluster.Nodes[0].Kill())
	write(numbers(100, 200))
	f.Must(cluster.Restore(f.Within(timeout), cluster.Nodes[0]))
	f.Must(cluster.Nodes[1].Kill()) // now every majority needs the node that has returned

	want := slices.Sorted(strings.Lines(numbers(0, 200)))
	for _, command := range []string{
		"consume events --group readers --exit",
		"queue receive jobs --max 200 --exec xargs", // xargs prints its input as a line
	} {
		if got := slices.Sorted(strings.Lines(balsa("", command))); !slices.Equal(got, want) {
			t.Errorf("balsa %s prints %q, want each number below 200 once", command, got)
		}
	}
}

func numbers(from, to int) string {
	var lines strings.Builder
	for n := from; n < to; n++ {
		fmt.Fprintln(&lines, n)
	}
	return lines.String()
}

// sourceOfBinary returns the files of this module that the binary is built from.
func sourceOfBinary(f *fixture.Fixture) []string {
	const format = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}` +
		`{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
	paths, err := exec.CommandContext(f.Context(), "go", "list", "-deps", "-f", format, "balsa/cmd/balsa").Output()
	f.Must(err)
	return strings.Split(strings.TrimSpace(string(paths)), "\n")
}
