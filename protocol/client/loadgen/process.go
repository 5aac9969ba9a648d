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

// These are indexes in the result of procStat. The manual, proc(5), numbers the same fields from 3.
const statUtime, statStime = 11, 12

// ProcessCPUTime returns the user and system time that a process has used.
func ProcessCPUTime(pid int) (time.Duration, error) {
	fields, err := procStat(pid)
	if err != nil {
		return 0, err
	}
	var total time.Duration
	for _, field := range []int{statUtime, statStime} {
		ticks, err := strconv.ParseInt(fields[field], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read %s: %w", procPath(pid, "stat"), err)
		}
		total += time.Duration(ticks) * clockTick
	}
	return total, nil
}

// procStat returns the fields of /proc/PID/stat that follow the program's name.
func procStat(pid int) ([]string, error) {
	content, err := readProcFile(pid, "stat")
	if err != nil {
		return nil, err
	}
	// The name is in parentheses, and may itself contain spaces and parentheses.
	fields := strings.Fields(string(content[bytes.LastIndexByte(content, ')')+1:]))
	if len(fields) <= statStime {
		return nil, fmt.Errorf("unexpected content of %s", procPath(pid, "stat"))
	}
	return fields, nil
}

// ProcessField reads the line "name: number" of a file below /proc/PID. It ignores a unit after the
// number.
func ProcessField(pid int, file, name string) (int64, error) {
	content, err := readProcFile(pid, file)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(content)) {
		if rest, ok := strings.CutPrefix(line, name+":"); ok {
			n, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read %s of %s: %w", name, procPath(pid, file), err)
			}
			return n, nil
		}
	}
	return 0, fmt.Errorf("%s has no %s", procPath(pid, file), name)
}

func readProcFile(pid int, file string) ([]byte, error) {
	return os.ReadFile(procPath(pid, file)) //nolint:forbidigo // /proc is on no disk, so tests need no faults
}

func procPath(pid int, file string) string { return fmt.Sprintf("/proc/%d/%s", pid, file) }
