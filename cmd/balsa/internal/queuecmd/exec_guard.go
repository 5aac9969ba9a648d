package queuecmd

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// guardScript reads lines with the id of a process group, or empty ones. At the end of its input it
// kills the group in the last line.
const guardScript = `group=; while read -r line; do group=$line; done; [ -z "$group" ] || kill -9 "-$group"`

// guard is a shell that kills a running command if the worker dies, because the command's message
// then goes to another worker. The worker's death closes the guard's input. Linux's Pdeathsig would
// reach only the command's shell, not its children.
type guard struct {
	shell *exec.Cmd
	input io.WriteCloser
}

func startGuard() (*guard, error) {
	shell := exec.Command("sh", "-c", guardScript)
	// A process group of its own saves it from signals to that of the worker.
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, err
	}
	return &guard{shell, input}, nil
}

func (g *guard) stop() {
	_ = g.input.Close()
	_ = g.shell.Wait()
}

// guards has the idle guards of a worker, with room for one for each parallel command.
type guards chan *guard

// run runs a command that leads a process group, under a guard. Background processes that the
// command leaves behind are not guarded.
func (idle guards) run(command *exec.Cmd) (err error) {
	var g *guard
	select {
	case g = <-idle:
	default:
		if g, err = startGuard(); err != nil {
			return err
		}
	}
	if err = command.Start(); err == nil {
		fmt.Fprintln(g.input, command.Process.Pid)
		err = command.Wait()
	}
	if _, dead := fmt.Fprintln(g.input); dead != nil {
		g.stop()
	} else {
		idle <- g
	}
	return err
}

// stop ends the guards. No command may run.
func (idle guards) stop() {
	for len(idle) > 0 {
		(<-idle).stop()
	}
}
