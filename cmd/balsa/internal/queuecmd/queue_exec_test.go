package queuecmd_test

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

// Ctrl-C reaches the whole process group of a worker. The first one must not end the running
// commands.
func TestQueueExecAtATerminal(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one")
	for _, test := range []struct {
		interrupts int
		end        string
		code       int
	}{{2, "handled 1 message, 1 failed", 1}, {1, "handled 1 message, 0 failed", 0}} {
		finish := filepath.Join(t.TempDir(), "finish")
		worker := exec.CommandContext(
			t.Context(), os.Args[0], "queue", "receive", "jobs", "--brokers",
			strings.Join(k.Cluster.ListenAddrs(), ","), "--exec",
			"echo started; until [ -e "+finish+" ]; do sleep 0.02; done",
		)
		worker.Env = append(os.Environ(), "TEST_BALSA_MAIN=1")
		worker.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		pipe, err := worker.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		worker.Stderr = worker.Stdout
		if err := worker.Start(); err != nil {
			t.Fatal(err)
		}
		last, interrupts := "", 0
		for lines := bufio.NewScanner(pipe); lines.Scan(); {
			t.Log(lines.Text())
			last = lines.Text()
			switch {
			case last != "started" && !strings.HasPrefix(last, "waiting for 1 command"):
			case interrupts < test.interrupts:
				interrupts++
				if err := syscall.Kill(-worker.Process.Pid, syscall.SIGINT); err != nil {
					t.Fatal(err)
				}
			default:
				if err := os.WriteFile(finish, nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		_ = worker.Wait()
		if code := worker.ProcessState.ExitCode(); code != test.code || last != test.end {
			t.Errorf("after %d interrupts: exit code %d, %s", interrupts, code, last)
		}
	}
}

// The message of a killed worker is delivered again, so its command and the children of that must end.
func TestQueueExecEndsWithItsWorker(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one", strings.Repeat("x", 500_000))
	// The second command has the guard of the first. Its message is larger than a pipe, so the worker
	// has had time to tell the guard when the command has read it.
	worker := exec.CommandContext(t.Context(), os.Args[0], "queue", "receive", "jobs",
		"--brokers", strings.Join(k.Cluster.ListenAddrs(), ","),
		"--exec", `[ "$(cat)" = one ] || { (echo started; sleep 20; echo survived) & wait; }`)
	worker.Env = append(os.Environ(), "TEST_BALSA_MAIN=1")
	worker.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := worker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	last := ""
	for lines := bufio.NewScanner(pipe); lines.Scan(); { // until no process has the pipe
		if last = lines.Text(); last == "started" {
			_ = syscall.Kill(-worker.Process.Pid, syscall.SIGKILL)
		}
	}
	if _ = worker.Wait(); last != "started" {
		t.Errorf("the last line is %q", last)
	}
}
