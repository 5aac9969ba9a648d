package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Process is a process that can be ended and started again with the same command line. Only PID is
// safe for concurrent use.
type Process struct {
	Name string   // for messages
	Argv []string // program and arguments
	Env  []string // NAME=value, in addition to the environment of this process
	Log  string   // file that stdout and stderr are appended to

	mu      sync.Mutex
	cmd     *exec.Cmd
	exited  chan struct{} // closed when the process has ended
	waitErr error         // set before exited is closed
}

// Start runs the command. The kernel kills the process when the test process dies.
func (p *Process) Start() error {
	out, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}
	defer out.Close()
	cmd := exec.Command(p.Argv[0], p.Argv[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = out, out, append(os.Environ(), p.Env...)
	cmd.SysProcAttr = processAttributes()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}
	exited := make(chan struct{})
	p.mu.Lock()
	p.cmd, p.exited = cmd, exited
	p.mu.Unlock()
	go func() {
		p.waitErr = cmd.Wait()
		close(exited)
	}()
	return nil
}

// PID returns the id of the last started process, or 0 before the first.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// Running says whether the process was started and has not ended.
func (p *Process) Running() bool {
	if p.PID() == 0 {
		return false
	}
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Kill ends the process with SIGKILL. It fails if the process had ended before, because then the
// fault did not happen.
func (p *Process) Kill() error {
	if !p.Running() {
		return fmt.Errorf("kill %s: it is not running (%w)", p.Name, p.outcome())
	}
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.exited
	if KilledBy(p.waitErr, syscall.SIGKILL) {
		return nil
	}
	return fmt.Errorf("kill %s: it ended by itself: %w", p.Name, p.outcome())
}

// KilledBy says whether the result of a process is that a signal has killed it.
func KilledBy(outcome error, s syscall.Signal) bool {
	exit, ok := errors.AsType[*exec.ExitError](outcome)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == s
}

// Stop ends the process with SIGTERM, or after grace with SIGKILL, and returns its outcome.
func (p *Process) Stop(grace time.Duration) error {
	if !p.Running() {
		return p.outcome()
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.exited:
		return p.outcome()
	case <-time.After(grace):
	}
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.exited
	return fmt.Errorf("stop %s: still running after %v, killed", p.Name, grace)
}

// Signal sends a signal to the running process.
func (p *Process) Signal(s syscall.Signal) error {
	if err := syscall.Kill(p.PID(), s); err != nil {
		return fmt.Errorf("send %v to %s: %w", s, p.Name, err)
	}
	return nil
}

// LastLines returns the last n lines of the process's log.
func (p *Process) LastLines(n int) string {
	text, err := os.ReadFile(p.Log)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// outcome returns nil for exit status 0, and for a process that never ran.
func (p *Process) outcome() error {
	if p.PID() == 0 || p.waitErr == nil {
		return nil
	}
	return fmt.Errorf("%s: %w (log: %s)", p.Name, p.waitErr, p.Log)
}
