package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"balsa/test/bench/measure"
	"balsa/test/internal/distance"
)

// amqpSettings are the command line of the subcommand amqp.
type amqpSettings struct {
	systems      []string
	measurements []amqpMeasurement
	passes       int
	duration     time.Duration
	messages     int
	connections  int
	queues       int
	roundTrip    time.Duration
	repeats      int
	dir          string
}

// A figure is one cell of the table, in one pass.
type figure struct {
	name  string // with the unit
	value float64
}

// amqpMeasurement is a measurement that the systems take in turns.
type amqpMeasurement struct {
	name    string
	run     func(context.Context, *amqpSettings, *amqpCluster) ([]figure, error)
	fresh   bool // each turn gets a new cluster, which holds no memory of an earlier one
	distant bool // the nodes reach each other through proxies
}

// amqpMeasurements returns all measurements. Each load is one with the name throughput.
func amqpMeasurements(loads []string) (all []amqpMeasurement) {
	for _, load := range loads {
		all = append(all, amqpMeasurement{name: "throughput", run: perfTestLoad(load).throughput})
	}
	return append(all,
		amqpMeasurement{name: "temporary", run: temporaryQueues},
		amqpMeasurement{name: "broadcast", run: broadcasts},
		amqpMeasurement{name: "distance", run: distantOperations, distant: true},
		amqpMeasurement{name: "backlog", run: backlogMemory, fresh: true},
		amqpMeasurement{name: "connections", run: connectionMemory, fresh: true},
		amqpMeasurement{name: "idle", run: autoDeleteQueue.measureIdle, fresh: true},
		amqpMeasurement{name: "idle-quorum", run: quorumQueue.measureIdle, fresh: true},
	)
}

func parseAMQP(args []string) (*amqpSettings, error) {
	const known = "throughput,temporary,broadcast,distance,backlog,connections,idle,idle-quorum"
	s := &amqpSettings{}
	flags := flag.NewFlagSet("amqp", flag.ExitOnError)
	systems := flags.String("systems", "balsa,rabbitmq", "the systems; balsa@PATH is another build of balsa")
	measurements := flags.String("measure", known, "the measurements")
	loads := flags.String("loads", defaultLoads, "PerfTest's flags for each throughput measurement, between semicolons")
	flags.IntVar(&s.passes, "passes", 3, "passes over all systems; medians are reported")
	flags.DurationVar(&s.duration, "duration", time.Minute, "length of each measurement, after its warm-up")
	flags.IntVar(&s.messages, "messages", 1_000_000, "waiting messages of the backlog")
	flags.IntVar(&s.connections, "connections", 10_000, "idle connections")
	flags.IntVar(&s.queues, "queues", 1000, "idle queues")
	flags.DurationVar(&s.roundTrip, "round-trip", 20*time.Millisecond, "between the nodes in the distance measurement")
	flags.IntVar(&s.repeats, "repeats", 15, "how often the distance measurement times an operation at each node")
	flags.StringVar(&s.dir, "dir", "", "where servers keep their data while they run; default a temporary directory")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	s.systems = strings.Split(*systems, ",")
	for _, name := range s.systems {
		if name != "rabbitmq" && name != "balsa" && !strings.HasPrefix(name, "balsa@") {
			return nil, fmt.Errorf("unknown system %q; known: balsa, balsa@PATH, rabbitmq", name)
		}
	}
	for name := range strings.SplitSeq(*measurements, ",") {
		chosen := slices.DeleteFunc(amqpMeasurements(strings.Split(*loads, ";")), func(m amqpMeasurement) bool {
			return m.name != name
		})
		if len(chosen) == 0 {
			return nil, fmt.Errorf("unknown measurement %q; known: %s", name, known)
		}
		s.measurements = append(s.measurements, chosen...)
	}
	if s.duration < time.Second || s.roundTrip < time.Millisecond {
		return nil, errors.New("want a -duration of at least 1s, and a -round-trip of at least 1ms")
	}
	if min(s.passes, s.messages, s.connections, s.queues, s.repeats) < 1 {
		return nil, errors.New("-passes, -messages, -connections, -queues and -repeats must be at least 1")
	}
	return s, nil
}

// benchAMQP lets the systems take turns at each measurement. A failed turn leaves a gap in the table,
// and the run goes on.
func benchAMQP(ctx context.Context, args []string) error {
	s, err := parseAMQP(args)
	if err != nil {
		return err
	}
	fmt.Printf("`scripts/amqp-bench.sh %s`\n\n%s\n\n", strings.Join(args, " "), machineAndRabbitMQ())
	var (
		table    figureTable
		failures []error
	)
	running := amqpClusters{}
	for pass := range s.passes {
		for _, m := range s.measurements {
			for _, name := range measure.Rotated(s.systems, pass) {
				if ctx.Err() != nil {
					break
				}
				where := fmt.Sprintf("pass %d of %d, %s, %s", pass+1, s.passes, m.name, name)
				fmt.Fprintln(os.Stderr, time.Now().Format(time.TimeOnly), where)
				figures, err := running.measure(ctx, s, name, m)
				if err != nil {
					fmt.Fprintln(os.Stderr, "  failed:", err)
					failures = append(failures, fmt.Errorf("%s: %w", where, err))
					continue
				}
				fmt.Fprintf(os.Stderr, "  %v\n", figures)
				table.add(name, pass, figures)
			}
		}
	}
	table.print(os.Stdout, s.systems)
	for key := range running {
		failures = append(failures, running.remove(key))
	}
	return cmp.Or(errors.Join(failures...), ctx.Err())
}

// turnTimeout ends a measurement that runs so much longer than it should.
const turnTimeout = 10 * time.Minute

// amqpClusters has the running clusters. They are idle between their turns.
type amqpClusters map[clusterKey]*amqpCluster

type clusterKey struct {
	system         string
	fresh, distant bool
}

// measure runs one turn, and starts its cluster if need be. After an error it stops the cluster, and
// keeps its directory.
func (all amqpClusters) measure(
	ctx context.Context, s *amqpSettings, system string, m amqpMeasurement,
) ([]figure, error) {
	key := clusterKey{system, m.fresh, m.distant}
	if all[key] == nil {
		if err := all.start(ctx, s, key); err != nil {
			return nil, err
		}
	}
	c := all[key]
	turn, cancel := context.WithTimeout(ctx, 2*s.duration+turnTimeout)
	defer cancel()
	figures, err := m.run(turn, s, c)
	if err != nil {
		return nil, fmt.Errorf("%w (data and logs in %s)", errors.Join(err, all.stop(key)), c.dir)
	}
	if m.fresh {
		return figures, all.remove(key)
	}
	return figures, all.rest(ctx)
}

func (all amqpClusters) start(ctx context.Context, s *amqpSettings, key clusterKey) error {
	dir, err := os.MkdirTemp(s.dir, "balsa-amqp-bench-")
	if err != nil {
		return err
	}
	var network *distance.Network
	if key.distant {
		network = distance.New()
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	kind, binary, _ := strings.Cut(key.system, "@")
	c, err := startAMQP(ctx, dir, kind, binary, network)
	if err != nil {
		network.Close()
		return fmt.Errorf("start (logs in %s): %w", dir, err)
	}
	all[key] = c
	return nil
}

func (all amqpClusters) stop(key clusterKey) error {
	c := all[key]
	delete(all, key)
	defer c.network.Close()
	return c.stop()
}

// remove stops a cluster, and deletes its directory.
func (all amqpClusters) remove(key clusterKey) error {
	dir := all[key].dir
	return errors.Join(all.stop(key), os.RemoveAll(dir))
}

// rest waits until the clusters have cleaned up after a turn, so that the next turn does not pay for it.
func (all amqpClusters) rest(ctx context.Context) error {
	const restingCores, look, longest = 0.2, 500 * time.Millisecond, 15 * time.Second
	var pids []int
	for _, c := range all {
		pids = append(pids, c.pids()...)
	}
	for range longest / look {
		if cores, err := busyCores(ctx, pids, look); err != nil || cores < restingCores {
			return err
		}
	}
	fmt.Fprintln(os.Stderr, "  not at rest after", longest)
	return nil
}

// busyCores watches processes for a time, and returns how many cores they have used.
func busyCores(ctx context.Context, pids []int, d time.Duration) (float64, error) {
	m, err := measure.Start(pids)
	if err := cmp.Or(err, measure.Sleep(ctx, d)); err != nil {
		return 0, err
	}
	took, cost, err := m.Stop()
	return cost.Server.Seconds() / took.Seconds(), err
}
