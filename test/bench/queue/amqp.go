package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"balsa/test/bench/measure"
)

// amqpSettings are the command line of the subcommand amqp.
type amqpSettings struct {
	systems      []string
	measurements []string
	loads        []string // PerfTest's flags for each throughput measurement
	duration     time.Duration
	messages     int
	connections  int
	dir          string
}

// A figure is one cell of the table.
type figure struct {
	name  string // with the unit
	value float64
}

type amqpMeasurement func(context.Context, *amqpSettings, *amqpCluster) ([]figure, error)

var amqpMeasurements = map[string]amqpMeasurement{
	"throughput":  perfTestThroughput,
	"latency":     perfTestLatency,
	"backlog":     backlogMemory,
	"connections": connectionMemory,
	"temporary":   temporaryQueues,
}

func parseAMQP(args []string) (*amqpSettings, error) {
	s := &amqpSettings{}
	flags := flag.NewFlagSet("amqp", flag.ExitOnError)
	systems := flags.String("systems", "balsa,rabbitmq", "the systems; balsa@PATH is another build of balsa")
	measurements := flags.String("measure", "throughput,latency,backlog,connections,temporary", "the measurements")
	loads := flags.String("loads", defaultLoads, "PerfTest's flags for each throughput measurement, between semicolons")
	flags.DurationVar(&s.duration, "duration", time.Minute, "length of each measurement, after its warm-up")
	flags.IntVar(&s.messages, "messages", 1_000_000, "waiting messages of the backlog")
	flags.IntVar(&s.connections, "connections", 10_000, "idle connections")
	flags.StringVar(&s.dir, "dir", "", "where servers keep their data while they run; default a temporary directory")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	s.systems, s.measurements = strings.Split(*systems, ","), strings.Split(*measurements, ",")
	s.loads = strings.Split(*loads, ";")
	for _, name := range s.systems {
		if name != "rabbitmq" && name != "balsa" && !strings.HasPrefix(name, "balsa@") {
			return nil, fmt.Errorf("unknown system %q; known: balsa, balsa@PATH, rabbitmq", name)
		}
	}
	for _, name := range s.measurements {
		if amqpMeasurements[name] == nil {
			return nil, fmt.Errorf("unknown measurement %q; known: %s", name, flags.Lookup("measure").DefValue)
		}
	}
	if s.duration < time.Second || s.messages < 1 || s.connections < 1 {
		return nil, errors.New("want a -duration of at least 1s, and at least 1 for -messages and -connections")
	}
	return s, nil
}

// benchAMQP runs each measurement on each system. After an error it prints the figures that it has.
func benchAMQP(ctx context.Context, args []string) error {
	s, err := parseAMQP(args)
	if err != nil {
		return err
	}
	fmt.Printf("`scripts/amqp-bench.sh %s`\n\n%s\n\n", strings.Join(args, " "), machineAndRabbitMQ())
	columns := make([][]figure, len(s.systems))
	defer printFigures(os.Stdout, s.systems, columns)
	for _, measurement := range s.measurements {
		for i, name := range s.systems {
			fmt.Fprintf(os.Stderr, "%s %s: %s\n", time.Now().Format(time.TimeOnly), measurement, name)
			figures, err := measureAMQP(ctx, s, name, amqpMeasurements[measurement])
			if err != nil {
				return fmt.Errorf("%s of %s: %w", measurement, name, err)
			}
			fmt.Fprintf(os.Stderr, "  %v\n", figures)
			columns[i] = append(columns[i], figures...)
		}
	}
	return nil
}

// measureAMQP gives a measurement a fresh cluster, which holds no memory of an earlier one.
func measureAMQP(ctx context.Context, s *amqpSettings, name string, run amqpMeasurement) ([]figure, error) {
	dir, err := os.MkdirTemp(s.dir, "balsa-amqp-bench-")
	if err != nil {
		return nil, err
	}
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	kind, binary, _ := strings.Cut(name, "@")
	c, err := startAMQP(starting, dir, kind, binary, nil)
	if err != nil {
		return nil, fmt.Errorf("start (logs in %s): %w", dir, err)
	}
	figures, err := run(ctx, s, c)
	if err := errors.Join(err, c.stop()); err != nil {
		return nil, fmt.Errorf("%w (data and logs in %s)", err, dir)
	}
	return figures, os.RemoveAll(dir)
}

// printFigures prints a column for each system, and the ratios of the first system to the others.
// The last column is the shortest, if a measurement has failed.
func printFigures(out io.Writer, systems []string, columns [][]figure) {
	header := slices.Concat([]string{""}, systems)
	for _, name := range systems[1:] {
		header = append(header, systems[0]+" / "+name)
	}
	rows := [][]string{header}
	for i, f := range columns[len(columns)-1] {
		row := []string{f.name}
		for _, column := range columns {
			if value := column[i].value; value < 100 {
				row = append(row, fmt.Sprintf("%.2f", value))
			} else {
				row = append(row, measure.Count(int(value)))
			}
		}
		for _, column := range columns[1:] {
			row = append(row, measure.Ratio([]float64{columns[0][i].value}, []float64{column[i].value}))
		}
		rows = append(rows, row)
	}
	measure.Table(out, rows)
}
