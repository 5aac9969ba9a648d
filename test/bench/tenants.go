package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"balsa/protocol/rules/keylimit"
	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// sdks are the clients of the tenants measurement. Their programs are in test/sqs.
var sdks = []string{"boto3", "node", "celery"}

const (
	tenantQueue = "tenants"
	// longestBurst ends a burst that a peer does not take in time.
	longestBurst = 2 * time.Minute
	// longestIdleWait is a median beyond which the queue is not idle: the workers do not keep up.
	longestIdleWait = 500 * time.Millisecond
)

// tenantSettings are the flags of the tenants measurement.
type tenantSettings struct {
	sdks    string // with commas
	quiet   int    // tenants that send one message a second each
	burst   int    // messages of the noisy tenant
	workers int
	perKey  int           // balsa's limit for the messages of a tenant in flight; 0: none
	work    time.Duration // for each message
	phase   time.Duration // before and after the burst; the warm-up takes half as long
}

func (s *tenantSettings) declare(flags *flag.FlagSet) {
	flags.StringVar(&s.sdks, "sdks", strings.Join(sdks, ","), "clients of the tenants measurement")
	flags.IntVar(&s.quiet, "quiet", 99, "tenants that send one message a second each")
	flags.IntVar(&s.burst, "burst", 100_000, "messages of the noisy tenant")
	flags.IntVar(&s.workers, "workers", 16, "workers of the tenants measurement")
	flags.IntVar(&s.perKey, "per-key", 2, "limit for the messages of a tenant in flight, in a second run of balsa; 0: no such run")
	flags.DurationVar(&s.work, "work", 40*time.Millisecond, "how long a worker works on each message")
	flags.DurationVar(&s.phase, "phase", 30*time.Second, "length of the phases before and after the burst")
}

func (s *tenantSettings) check() error {
	if slices.ContainsFunc(strings.Split(s.sdks, ","), func(sdk string) bool { return !slices.Contains(sdks, sdk) }) {
		return fmt.Errorf("-sdks %q: want some of %s", s.sdks, strings.Join(sdks, ", "))
	}
	if s.quiet < 1 || s.burst < 1 || s.workers < 1 || s.phase <= 0 || s.work < 0 || s.perKey < 0 {
		return errors.New("-quiet, -burst, -workers and -phase must be more than 0, and -work and -per-key at least 0")
	}
	return nil
}

// runsOf returns the settings of each run of a peer. Only balsa has limits by key.
func (s *tenantSettings) runsOf(peer string) []tenantSettings {
	unlimited := *s
	unlimited.perKey = 0
	if peer == elasticMQ || s.perKey == 0 {
		return []tenantSettings{unlimited}
	}
	return []tenantSettings{unlimited, *s}
}

// label names a peer with these settings.
func (s *tenantSettings) label(peer string) string {
	if s.perKey == 0 {
		return peer
	}
	return fmt.Sprint(peer, ", --per-key ", s.perKey)
}

// phase is a span of a tenants measurement, with the waiting times of the quiet tenants' messages
// that were sent in it.
type phase struct {
	name       string
	begin, end time.Time
	waits      []time.Duration // sorted; a message that never came has waited until the run ended
	passed     []int           // sorted; for each message, those of the noisy tenant that workers got while it waited
	missing    int             // messages that never came
	noisy      int             // messages of the noisy tenant that workers got
}

// measureTenants prints how long the messages of quiet tenants wait while a noisy tenant has a
// backlog. Each client has a fresh instance of each peer.
func measureTenants(ctx context.Context, s *settings, programs *programs) error {
	root, err := harness.Root()
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, filepath.Join(root, "test", "sqs", "run.sh"), "--install").CombinedOutput(); err != nil {
		return fmt.Errorf("install the clients: %w: %s", err, out)
	}
	rows := [][]string{{"client", "server", "queue", "messages", "median in ms", "× idle", "p99 in ms", "× idle", "passed by, median / p99", "never came", "noisy messages/s"}}
	var errs []error
	for _, sdk := range strings.Split(s.tenants.sdks, ",") {
		for _, name := range s.peers {
			for _, settings := range s.tenants.runsOf(name) {
				run := &tenantRun{tenantSettings: settings, program: sdkProgram(root, sdk), dir: programs.dir}
				server := settings.label(name)
				fmt.Fprintf(os.Stderr, "%s %s with %s\n", time.Now().Format(time.TimeOnly), server, sdk)
				if run.peer, err = programs.start(ctx, name); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				phases, err := run.measure(ctx)
				if err = errors.Join(err, run.peer.stop()); err != nil {
					errs = append(errs, fmt.Errorf("%s with %s: %w", server, sdk, err))
				}
				for _, ph := range phases {
					rows = append(rows, append([]string{sdk, server}, ph.cells(phases[0])...))
				}
			}
		}
	}
	measure.Table(os.Stdout, rows)
	fmt.Printf("\n%d tenants send a message a second each, and one sends %s at once. %d workers take one message each, and work on it for %v. ",
		s.tenants.quiet, measure.Count(s.tenants.burst), s.tenants.workers, s.tenants.work)
	fmt.Println("A message waits from before its SendMessage until a worker has it. > marks a message that had not come when the run ended.")
	fmt.Println(`"Passed by" counts the noisy tenant's messages that workers got meanwhile. It depends less on the processors than the times do.`)
	return errors.Join(errs...)
}

func sdkProgram(root, sdk string) []string {
	dir := filepath.Join(root, "test", "sqs")
	if sdk == "node" {
		return []string{"node", filepath.Join(dir, "node", "tenants.mjs")}
	}
	return []string{filepath.Join(dir, "python", ".venv", "current", "bin", "python"), "-B", filepath.Join(dir, "python", "tenants.py"), sdk}
}

// tenantRun is the measurement of one peer with one client.
type tenantRun struct {
	tenantSettings
	program []string
	peer    *peer
	dir     string
	roles   []*harness.Process
	cut     bool // the last burst was not sent in time
}

// start runs a role of the client. prefix is a command that runs it.
func (r *tenantRun) start(prefix []string, queue, role string, numbers ...int) (*harness.Process, error) {
	address := r.peer.sqs[len(r.roles)%len(r.peer.sqs)]
	p := &harness.Process{
		Name: role, Log: filepath.Join(r.dir, role+".log"),
		Argv: slices.Concat(prefix, r.program, []string{"http://" + address, queue, role}),
	}
	for _, n := range numbers {
		p.Argv = append(p.Argv, strconv.Itoa(n))
	}
	r.roles = append(r.roles, p)
	return p, errors.Join(os.RemoveAll(p.Log), p.Start())
}

// measure returns the phases, of which the first has no backlog.
func (r *tenantRun) measure(ctx context.Context) ([]*phase, error) {
	defer func() {
		for _, p := range r.roles {
			if p.Running() {
				_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // its group has Celery's worker processes as well
			}
		}
	}()
	var limit []string
	if r.perKey > 0 {
		limit = []string{fmt.Sprintf(`"Attributes":{%q:"%d"}`, keylimit.ConfigInFlight, r.perKey)}
	}
	if _, err := createQueue(ctx, r.peer, tenantQueue, limit...); err != nil {
		return nil, err
	}
	workers, err1 := r.start(nil, tenantQueue, "work", r.workers, int(r.work.Milliseconds()))
	senders, err2 := r.start(nil, tenantQueue, "quiet", r.quiet)
	if err := errors.Join(err1, err2, measure.Sleep(ctx, r.phase/2)); err != nil { // warms up
		return nil, err
	}
	var phases []*phase
	during := func(name string, wait func() error) error {
		ph := &phase{name: name, begin: time.Now()}
		err := wait()
		ph.end, phases = time.Now(), append(phases, ph)
		return err
	}
	rest := func() error { return measure.Sleep(ctx, r.phase) }
	err := errors.Join(
		during("idle", rest),
		// The queue is still idle, but the machine is as busy as in the next phase.
		during("burst elsewhere", func() error { return r.sendBurst(ctx, "elsewhere", r.phase) }),
		during("during the burst", func() error { return r.sendBurst(ctx, tenantQueue, longestBurst) }),
		during("after the burst", rest),
		measure.Sleep(ctx, r.phase/5), // the last messages arrive
	)
	for _, p := range []*harness.Process{workers, senders} {
		if !p.Running() {
			err = errors.Join(err, fmt.Errorf("the role %s has ended:\n%s", p.Name, p.LastLines(10)))
		}
	}
	ended := time.Now()
	sent, err1 := os.ReadFile(senders.Log)
	got, err2 := os.ReadFile(workers.Log)
	if err := errors.Join(err, err1, err2); err != nil {
		return nil, err
	}
	fillPhases(phases, string(sent), string(got), ended)
	if r.cut {
		phases[2].name += " (cut off)"
	}
	if median := measure.Percentile(phases[0].waits, 50); median > longestIdleWait {
		return phases, fmt.Errorf("messages wait for %v without a burst, so the ratios mean nothing: try a smaller -quiet or -work", median)
	}
	return phases, nil
}

// sendBurst sends the noisy tenant's messages, and gives up after the longest time. The sender gets a
// processor only when that is idle, because it stands for a program on another machine.
func (r *tenantRun) sendBurst(ctx context.Context, queue string, longest time.Duration) error {
	p, err := r.start([]string{"chrt", "--idle", "0"}, queue, "burst", r.burst)
	for began := time.Now(); err == nil && p.Running(); {
		if r.cut = time.Since(began) > longest; r.cut {
			return p.Kill()
		}
		err = measure.Sleep(ctx, 10*time.Millisecond)
	}
	if err != nil {
		return err
	}
	if err := p.Stop(0); err != nil {
		return fmt.Errorf("burst: %w:\n%s", err, p.LastLines(10))
	}
	return nil
}

// fillPhases reads the outputs of the senders and of the workers, see test/sqs/python/tenants.py.
func fillPhases(phases []*phase, senders, workers string, ended time.Time) {
	at := func(micros int64) *phase {
		for _, ph := range phases {
			if t := time.UnixMicro(micros); !t.Before(ph.begin) && t.Before(ph.end) {
				return ph
			}
		}
		return &phase{}
	}
	arrivals := map[int64]int64{}
	var noisy []int64
	for line := range strings.Lines(workers) {
		var sent, got int64
		if _, err := fmt.Sscanf(line, "got %d %d\n", &sent, &got); err != nil || !strings.HasSuffix(line, "\n") {
			continue
		}
		if sent == 0 {
			at(got).noisy++
			noisy = append(noisy, got)
		} else if arrivals[sent] == 0 {
			arrivals[sent] = got
		}
	}
	slices.Sort(noisy)
	for line := range strings.Lines(senders) {
		var sent int64
		if _, err := fmt.Sscanf(line, "sent %d\n", &sent); err != nil || !strings.HasSuffix(line, "\n") {
			continue
		}
		ph, got := at(sent), arrivals[sent]
		if got == 0 {
			ph.missing++
			got = ended.UnixMicro()
		}
		ph.waits = append(ph.waits, time.Duration(got-sent)*time.Microsecond)
		from, _ := slices.BinarySearch(noisy, sent)
		to, _ := slices.BinarySearch(noisy, got)
		ph.passed = append(ph.passed, to-from)
	}
	for _, ph := range phases {
		slices.Sort(ph.waits)
		slices.Sort(ph.passed)
	}
}

// cells returns the phase's part of a row.
func (ph *phase) cells(idle *phase) []string {
	length := ph.end.Sub(ph.begin).Seconds()
	cells := []string{fmt.Sprintf("%s, %.0f s", ph.name, length), measure.Count(len(ph.waits))}
	for _, p := range []float64{50, 99} {
		wait, mark := ms(measure.Percentile(ph.waits, p)), ""
		if float64(ph.missing) > (1-p/100)*float64(len(ph.waits)) {
			mark = "> "
		}
		cells = append(cells, mark+short(wait), mark+measure.Ratio([]float64{wait}, []float64{ms(measure.Percentile(idle.waits, p))}))
	}
	passed := "–"
	if n := len(ph.passed); n > 0 {
		passed = measure.Count(ph.passed[n/2]) + " / " + measure.Count(ph.passed[n*99/100])
	}
	return append(cells, passed, measure.Count(ph.missing), measure.Count(int(float64(ph.noisy)/length)))
}
