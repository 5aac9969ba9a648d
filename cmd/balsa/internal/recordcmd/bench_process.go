package recordcmd

import (
	"syscall"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/loadgen"
)

// ownCPU is the processor time of this process so far.
func ownCPU() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// processSample holds the counters of a process in /proc at one moment.
type processSample struct {
	pid     int
	cpu     time.Duration
	written int64 // bytes that this process caused to be written to storage (write_bytes)
	peak    int64 // VmHWM, bytes
}

// processOutcome holds the resources that one process used during a load.
type processOutcome struct {
	PID          int     `json:"pid"`
	CPUSeconds   float64 `json:"cpu_seconds"`
	BytesWritten int64   `json:"bytes_written"`
	PeakRSS      int64   `json:"peak_rss_bytes"`
}

func (s processSample) since(before processSample) processOutcome {
	return processOutcome{s.pid, (s.cpu - before.cpu).Seconds(), s.written - before.written, s.peak}
}

func sampleProcesses(pids []int) ([]processSample, error) {
	var samples []processSample
	for _, pid := range pids {
		sample, err := sampleProcess(pid)
		if err != nil {
			return nil, cli.Failf("--server-pids needs Linux and processes of this machine", "process %d: %w", pid, err)
		}
		samples = append(samples, sample)
	}
	return samples, nil
}

func sampleProcess(pid int) (sample processSample, err error) {
	sample.pid = pid
	if sample.cpu, err = loadgen.ProcessCPUTime(pid); err != nil {
		return sample, err
	}
	if sample.written, err = loadgen.ProcessField(pid, "io", "write_bytes"); err != nil {
		return sample, err
	}
	peak, err := loadgen.ProcessField(pid, "status", "VmHWM")
	sample.peak = peak << 10
	return sample, err
}
