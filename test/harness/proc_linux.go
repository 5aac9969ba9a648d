package harness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"balsa/protocol/client/loadgen"
)

// CPUTime returns the user and system time that the processes have used.
func CPUTime(pids ...int) (time.Duration, error) {
	var total time.Duration
	for _, pid := range pids {
		used, err := loadgen.ProcessCPUTime(pid)
		if err != nil {
			return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
		}
		total += used
	}
	return total, nil
}

// Switches returns the number of context switches of all running threads of the processes.
func Switches(pids ...int) (int64, error) {
	var total int64
	for _, pid := range pids {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return 0, fmt.Errorf("threads of process %d: %w", pid, err)
		}
		for _, t := range threads {
			for _, name := range []string{"voluntary_ctxt_switches", "nonvoluntary_ctxt_switches"} {
				n, err := loadgen.ProcessField(pid, "task/"+t.Name()+"/status", name)
				if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
					break // the thread has ended
				}
				if err != nil {
					return 0, err
				}
				total += n
			}
		}
	}
	return total, nil
}

// Memory returns the resident memory of the processes in bytes.
func Memory(pids ...int) (int64, error) {
	var total int64
	for _, pid := range pids {
		kib, err := loadgen.ProcessField(pid, "status", "VmRSS")
		if err != nil {
			return 0, err
		}
		total += kib << 10
	}
	return total, nil
}

// PeakMemory returns the most resident memory that a process has had, in bytes.
func PeakMemory(pid int) (int64, error) {
	kib, err := loadgen.ProcessField(pid, "status", "VmHWM")
	return kib << 10, err
}

// IO has the bytes that a process has read and written.
type IO struct {
	ReadCalls  int64 // bytes that read system calls returned, from the page cache, the disk or a socket (rchar)
	WriteCalls int64 // bytes passed to write system calls (wchar)
	DiskRead   int64 // bytes fetched from the disk (read_bytes)
}

// ReadIO reads /proc/PID/io.
func ReadIO(pid int) (IO, error) {
	var io IO
	for name, field := range map[string]*int64{
		"rchar": &io.ReadCalls, "wchar": &io.WriteCalls, "read_bytes": &io.DiskRead,
	} {
		v, err := loadgen.ProcessField(pid, "io", name)
		if err != nil {
			return IO{}, err
		}
		*field = v
	}
	return io, nil
}

// DiskWritten returns the bytes that this machine's disks have written, and the number of their writes,
// including flushes. There is no such figure for a process: its write_bytes counts a whole folio, of up to
// 2 MiB, for each byte that changes in it.
func DiskWritten() (bytes, writes int64, err error) {
	data, err := os.ReadFile("/proc/diskstats")
	if err != nil {
		return 0, 0, fmt.Errorf("bytes written by the disks: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		const name, requests, sectors = 2, 7, 9
		fields := strings.Fields(line)
		// Only real disks have a device; their partitions are not listed in /sys/block.
		if _, err := os.Stat("/sys/block/" + fields[name] + "/device"); err != nil {
			continue
		}
		var n, written int64
		if _, err := fmt.Sscan(fields[requests]+" "+fields[sectors], &n, &written); err != nil {
			return 0, 0, fmt.Errorf("bytes written by the disk %s: %w", fields[name], err)
		}
		bytes, writes = bytes+written*512, writes+n
	}
	return bytes, writes, nil
}

// Stopped says whether a process is stopped by SIGSTOP.
func Stopped(pid int) (bool, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, fields, _ := strings.CutLast(string(stat), ") ") // the program's name may contain anything
	return strings.HasPrefix(fields, "T"), err
}

// Pause stops the process with SIGSTOP, and waits until it stands still.
func (p *Process) Pause() error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if stopped, err := Stopped(p.PID()); stopped || err != nil {
			return err
		}
	}
	return fmt.Errorf("%s does not stop", p.Name)
}
