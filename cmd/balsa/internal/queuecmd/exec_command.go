package queuecmd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/protocol/queue"
)

// runCommand runs the command for a message, and returns the last line of its standard error.
func (w *worker) runCommand(message queue.Message) (lastLine string, _ error) {
	command := exec.CommandContext(w.commands, "sh", "-c", w.Exec)
	// A process group of its own keeps Ctrl-C at a terminal from ending the command.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error {
		_ = syscall.Kill(-command.Process.Pid, syscall.SIGTERM)
		return os.ErrProcessDone // then Run returns the exit status, not the context's error
	}
	command.Env = append(os.Environ(), environment(message)...)
	command.Stdin, command.Stdout = bytes.NewReader(message.Value), cli.Unwrapped(w.std.Out)
	// Limits the wait for background processes of the command, which may keep its pipes open, and
	// the time between SIGTERM and SIGKILL.
	command.WaitDelay = time.Second
	w.running.Add(1)
	defer w.running.Add(-1)
	if command.Stderr = cli.Verbatim(w.std.Err); cli.IsTerminal(command.Stderr) {
		return "", w.guards.run(command) // programs behave differently without their terminal
	}
	stderr, err := cli.NewTail(command.Stderr)
	if err != nil {
		return "", err
	}
	if isOneLog(command.Stdout, command.Stderr) {
		command.Stdout = stderr.Pipe // two ways to it would change the order of the lines
	}
	command.Stderr = stderr.Pipe
	err = w.guards.run(command)
	return stderr.LastLine(), err
}

// isOneLog says whether two streams are the same file, pipe or socket. /dev/null is none of these.
func isOneLog(a, b io.Writer) bool {
	stat := func(w io.Writer) os.FileInfo {
		file, _ := w.(*os.File)
		info, _ := file.Stat() // nil after an error
		return info
	}
	first := stat(a)
	return first != nil && first.Mode()&os.ModeDevice == 0 && os.SameFile(first, stat(b))
}

// simpleCommand matches a command whose exit status is 126 or 127 if its first word is no program.
var simpleCommand = regexp.MustCompile(`^[ \t]*([\w./+-]+)(?:[ \t][^|;\n]*)?$`)

// cannotRun says whether a command ended with err because its program is missing (127) or cannot be
// run (126). Such a command would fail for every message. The status alone proves nothing: a job
// that runs another program for one message may end with it, too.
func cannotRun(ctx context.Context, command string, err error) bool {
	words := simpleCommand.FindStringSubmatch(command)
	if !endedNotRun(err) || words == nil {
		return errors.Is(err, exec.ErrNotFound) // no shell
	}
	if program := words[1]; strings.Contains(program, "/") {
		_, err := exec.LookPath(program)
		return err != nil
	}
	return exec.CommandContext(ctx, "sh", "-c", `command -v -- "$0"`, words[1]).Run() != nil // it may be built into the shell
}

// endedNotRun says whether a command ended with 126 or 127.
func endedNotRun(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	return ok && (exit.ExitCode() == 126 || exit.ExitCode() == 127)
}

// environment describes the message to the command. The names do not begin with BALSA_, which is
// for settings.
func environment(message queue.Message) []string {
	var tick string
	scheduleName, at, scheduled := queue.TickOf(message.Record)
	if scheduled {
		tick = at.UTC().Format(time.RFC3339Nano)
	}
	return []string{
		"MESSAGE_RECEIPT=" + message.Receipt.String(),
		"MESSAGE_DELIVERIES=" + strconv.Itoa(message.Deliveries),
		"MESSAGE_KEY=" + variable(message.Key),
		"MESSAGE_HEADERS=" + variable([]byte(recordcmd.HeaderList(message.Headers))),
		"MESSAGE_TIME=" + strconv.FormatInt(message.Timestamp.UnixMilli(), 10),
		"MESSAGE_TOPIC=" + message.Receipt.Topic,
		"MESSAGE_PARTITION=" + strconv.Itoa(int(message.Partition)),
		"MESSAGE_OFFSET=" + strconv.FormatInt(message.Offset, 10),
		"MESSAGE_GROUP=" + message.Receipt.Group,
		"MESSAGE_SCHEDULE=" + scheduleName,
		"MESSAGE_TICK=" + tick,
	}
}

// variable returns text as the value of an environment variable. It ends before the first zero
// byte, which cannot be in one.
func variable(text []byte) string {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	return string(text[:min(len(text), math.MaxInt16)])
}
