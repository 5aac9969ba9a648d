package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/loadgen"
)

// BenchResult is the outcome of one bench, as --json prints it.
type BenchResult struct {
	Load        string           `json:"load"` // produce, consume or end-to-end
	Topic       string           `json:"topic"`
	Records     int64            `json:"records"`
	Failed      int64            `json:"failed"`
	Bytes       int64            `json:"bytes"` // of values
	Seconds     float64          `json:"seconds"`
	RecordsPerS float64          `json:"records_per_second"`
	MBPerS      float64          `json:"mb_per_second"` // 10^6 bytes
	TargetRate  float64          `json:"target_rate,omitzero"`
	Latency     *loadgen.Latency `json:"latency,omitzero"`
	Client      cpuResult        `json:"client"`
	Server      *serverResult    `json:"server,omitzero"`
	Settings    map[string]any   `json:"settings"`
	Servers     []processOutcome `json:"servers,omitempty"`
}

// cpuResult is the processor time of the client or of the servers.
type cpuResult struct {
	CPUSeconds       float64 `json:"cpu_seconds"`
	CPUSecondsPerGiB float64 `json:"cpu_seconds_per_gib"`
	CPUMicrosPerRec  float64 `json:"cpu_us_per_record"`
}

// serverResult is the sum over --server-pids.
type serverResult struct {
	cpuResult
	BytesWritten        int64   `json:"bytes_written"` // to storage, caused by these processes
	BytesWrittenPerByte float64 `json:"bytes_written_per_byte"`
}

// usage measures the processes around a load.
type usage struct {
	client  time.Duration
	servers []processSample
}

func (o *options) startUsage() (usage, error) {
	servers, err := sampleProcesses(o.Servers)
	return usage{client: ownCPU(), servers: servers}, err
}

// measure runs a load and prints its result. rate is the wanted number of records per second, or 0.
func (o *options) measure(
	ctx context.Context, std *cli.Streams, load string, settings map[string]any, rate float64,
	run func(*loadgen.Meter) error,
) error {
	before, err := o.startUsage()
	if err != nil {
		return err
	}
	m := loadgen.NewMeter()
	stop := o.showProgress(ctx, cli.Verbatim(std.Err), m)
	err = run(m)
	stop()
	if err != nil {
		return err
	}
	result, err := o.result(load, m, before, settings)
	if err != nil {
		return err
	}
	result.TargetRate = rate
	return o.report(std, result, m)
}

// showProgress reports the load until stop is called, but only at a terminal.
func (o *options) showProgress(ctx context.Context, w io.Writer, m *loadgen.Meter) (stop func()) {
	if o.Quiet || !cli.IsTerminal(w) {
		return func() {}
	}
	const seconds = int64(cli.ProgressInterval / time.Second)
	var last loadgen.Counts
	return cli.ShowProgress(ctx, w, func() string {
		now := m.Counts()
		defer func() { last = now }()
		return fmt.Sprintf("%5.1f s  %d of %d records  %d/s  %s/s  p99 %.1f ms  failed %d", time.Since(m.Begin).Seconds(),
			now.Records, o.Records, (now.Records-last.Records)/seconds, human.Bytes((now.Bytes-last.Bytes)/seconds), m.Latency().P99, now.Failed)
	})
}

// result turns a meter into the result.
func (o *options) result(load string, m *loadgen.Meter, before usage, settings map[string]any) (*BenchResult, error) {
	counts := m.Counts()
	elapsed := max(counts.Last, time.Microsecond) // the load may have waited for more records
	records, bytes := counts.Records, counts.Bytes
	cpu := func(spent time.Duration) cpuResult {
		result := cpuResult{CPUSeconds: spent.Seconds()}
		if bytes > 0 {
			result.CPUSecondsPerGiB = spent.Seconds() / (float64(bytes) / (1 << 30))
			result.CPUMicrosPerRec = spent.Seconds() * 1e6 / float64(records)
		}
		return result
	}
	result := &BenchResult{
		Load: load, Topic: o.Topic, Records: records, Failed: counts.Failed + counts.Open, Bytes: bytes, Seconds: elapsed.Seconds(),
		RecordsPerS: float64(records) / elapsed.Seconds(), MBPerS: float64(bytes) / 1e6 / elapsed.Seconds(),
		Client: cpu(ownCPU() - before.client), Settings: settings,
	}
	if latency := m.Latency(); latency.Max > 0 {
		result.Latency = &latency
	}
	if len(o.Servers) == 0 {
		return result, nil
	}
	after, err := sampleProcesses(o.Servers)
	if err != nil {
		return nil, err
	}
	var spent time.Duration
	sum := &serverResult{}
	for i, process := range after {
		outcome := process.since(before.servers[i])
		result.Servers = append(result.Servers, outcome)
		spent += process.cpu - before.servers[i].cpu
		sum.BytesWritten += outcome.BytesWritten
	}
	sum.cpuResult = cpu(spent)
	if bytes > 0 {
		sum.BytesWrittenPerByte = float64(sum.BytesWritten) / float64(bytes)
	}
	result.Server = sum
	return result, nil
}

var errNoAnswer = errors.New("no broker has acknowledged it")

// report prints the result; lost records make it a failure.
func (o *options) report(std *cli.Streams, result *BenchResult, m *loadgen.Meter) error {
	if o.JSON {
		if err := cli.PrintJSON(std.Out, result); err != nil {
			return err
		}
	} else {
		result.print(std)
	}
	if result.Failed > 0 {
		return cli.Failf("", "%s failed, the first because: %w",
			human.Plural(result.Failed, "record"), cmp.Or(m.Counts().Err, errNoAnswer))
	}
	return nil
}

func (r *BenchResult) print(std *cli.Streams) {
	fmt.Fprintf(std.Out, "%s  %s, %s in %.2f s\n", r.Load, human.Plural(r.Records, "record"), human.Bytes(r.Bytes), r.Seconds)
	fmt.Fprintf(std.Out, "throughput  %.0f records/s, %.1f MB/s\n", r.RecordsPerS, r.MBPerS)
	if l := r.Latency; l != nil {
		fmt.Fprintf(std.Out, "latency     p50 %.2f ms, p99 %.2f ms, p99.9 %.2f ms, max %.2f ms\n", l.P50, l.P99, l.P999, l.Max)
	}
	fmt.Fprintf(std.Out, "client CPU  %.2f s, %.2f s/GiB, %.2f us/record\n",
		r.Client.CPUSeconds, r.Client.CPUSecondsPerGiB, r.Client.CPUMicrosPerRec)
	if s := r.Server; s != nil {
		fmt.Fprintf(std.Out, "server CPU  %.2f s, %.2f s/GiB, %.2f us/record; wrote %s, %.2f per byte\n",
			s.CPUSeconds, s.CPUSecondsPerGiB, s.CPUMicrosPerRec, human.Bytes(s.BytesWritten), s.BytesWrittenPerByte)
	}
}
