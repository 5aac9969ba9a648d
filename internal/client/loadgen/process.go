package loadgen

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// This file reads the counters of a process from /proc. Without Linux, every call fails.

// clockTick is the unit of CPU times in /proc: USER_HZ, which is 100 on every Linux that Go runs
// on.
const clockTick = time.Second / 100

// These are places in the result of stat. The manual, proc(5), numbers the same fields from 3.
const state, utime, stime = 0, 11, 12

// ProcessCPUTime returns the user and system time that a process has used.
func ProcessCPUTime(pid int) (time.Duration, error) {
	fields, err := stat(pid)
	if err != nil {
		return 0, err
	}
	var total time.Duration
	for _, field := range []int{utime, stime} {
		ticks, err := strconv.ParseInt(fields[field], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read %s: %w", path(pid, "stat"), err)
		}
		total += time.Duration(ticks) * clockTick
	}
	return total, nil
}

// ProcessStopped says whether a process is stopped by SIGSTOP.
func ProcessStopped(pid int) (bool, error) {
	fields, err := stat(pid)
	return err == nil && fields[state] == "T", err
}

// stat returns the fields of /proc/PID/stat that follow the program's name.
func stat(pid int) ([]string, error) {
	content, err := read(pid, "stat")
	if err != nil {
		return nil, err
	}
	// The name is in parentheses, and may itself contain spaces and parentheses.
	fields := strings.Fields(string(content[bytes.LastIndexByte(content, ')')+1:]))
	if len(fields) <= stime {
		return nil, fmt.Errorf("unexpected content of %s", path(pid, "stat"))
	}
	return fields, nil
}

// ProcessField reads the line "name: number" of a file below /proc/PID. It ignores a unit after the number.
func ProcessField(pid int, file, name string) (int64, error) {
	content, err := read(pid, file)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(content)) {
		if rest, ok := strings.CutPrefix(line, name+":"); ok {
			n, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read %s of %s: %w", name, path(pid, file), err)
			}
			return n, nil
		}
	}
	return 0, fmt.Errorf("%s has no %s", path(pid, file), name)
}

func read(pid int, file string) ([]byte, error) {
	return os.ReadFile(path(pid, file)) //nolint:forbidigo // /proc is on no disk, so tests need no faults
}

func path(pid int, file string) string { return fmt.Sprintf("/proc/%d/%s", pid, file) }
