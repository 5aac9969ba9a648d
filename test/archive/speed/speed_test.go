//go:build archive

package speed

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"balsa/internal/archive/store"
	"balsa/server/partition"
	"balsa/test/archive/stores"
	"balsa/test/fixture"
	"balsa/test/harness"
)

var (
	turns    = flag.Int("turns", 3, "how often each figure is measured; the median counts")
	duration = flag.Duration("duration", time.Minute, "of one turn of producing")
	rate     = flag.Int("rate", 40_000, "records of 1 KiB per second in the load with a fixed rate")
	records  = flag.Int("records", 4_000_000, "records of 1 KiB that are replayed")
)

const partitions = 3

// cluster is three nodes with the topic "t".
type cluster struct{ *fixture.Fixture }

func start(t *testing.T, s *stores.Store, flags ...string) cluster {
	t.Helper()
	unix.Sync() // the files of the last turn
	options, configs := harness.Options{Nodes: 3, Flags: append(flags, "--admin-listen", "none")}, []string{"segment.bytes=33554432"}
	if s != nil {
		options.Flags, options.Env, configs = slices.Concat(options.Flags, s.Flags(), []string{"--archive", s.Location}), s.Env, append(configs, "remote.storage.enable=true")
	}
	f := fixture.New(t, fixture.Options{Name: "speed"})
	useBalsasCores(t)
	if s != nil { // a new SeaweedFS takes its first object only after 15 s
		f.Must(s.Put(t.Context(), "warm", []byte("up")))
	}
	f.Use("", options)
	f.CreateTopic("t", partitions, 3, configs...)
	return cluster{f}
}

type result struct {
	MBPerS  float64 `json:"mb_per_second"`
	Latency struct {
		P99 float64 `json:"p99_ms"`
	} `json:"latency"`
	Server struct {
		CPUPerGiB float64 `json:"cpu_seconds_per_gib"`
	} `json:"server"`
}

func (c cluster) bench(args ...string) (r result) {
	c.Helper()
	for _, n := range c.Cluster.Nodes {
		args = append(args, "--server-pids", fmt.Sprint(n.PID()))
	}
	args = slices.Concat([]string{"bench"}, args, []string{"--topic", "t", "--json", "--quiet", "--brokers", strings.Join(c.Brokers, ",")})
	out, err := exec.CommandContext(c.Context(), os.Getenv("BALSA_BINARY"), args...).Output()
	c.Must(errors.Join(err, json.Unmarshal(out, &r)))
	return r
}

// offsets returns the sum of the partitions' offsets for a special timestamp.
func (c cluster) offsets(timestamp int64) (sum int64) {
	c.Helper()
	topic := kmsg.ListOffsetsRequestTopic{Topic: "t"}
	for n := range int32(partitions) {
		topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: n, CurrentLeaderEpoch: -1, Timestamp: timestamp})
	}
	resp, err := (&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{topic}}).RequestWith(c.Context(), c.Client)
	c.Must(err)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			sum += max(p.Offset, 0)
		}
	}
	return sum
}

// figures are the values of each turn, by name.
type figures map[string][]float64

func (f figures) add(name string, value float64) { f[name] = append(f[name], value) }

func (f figures) median(name string) float64 {
	if len(f[name]) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(f[name]))[len(f[name])/2]
}

func (f figures) compare(t *testing.T, name, base string) {
	t.Helper()
	t.Logf("%-44s %8.1f %.1f, %.2f of %s", name, f.median(name), f[name], f.median(name)/f.median(base), base)
}

// The variants take turns, so that a busy minute of the machine hits all of them.
func TestProducing(t *testing.T) {
	for load, flags := range map[string][]string{"full speed": nil, "fixed rate": {"--rate", fmt.Sprint(*rate)}} {
		f, names := figures{}, []string{}
		measure := func(name string, kind *stores.Kind, more ...string) {
			t.Run(load+"/"+name, func(t *testing.T) {
				if !slices.Contains(names, name) {
					names = append(names, name)
				}
				var s *stores.Store
				if kind != nil {
					s = new(kind.Start(t))
				}
				c := start(t, s, more...)
				r := c.bench(append([]string{"produce", "--duration", duration.String(), "--records", "1000000000"}, flags...)...)
				f.add(name+" MB/s", r.MBPerS)
				f.add(name+" p99 ms", r.Latency.P99)
				f.add(name+" CPU s/GiB", r.Server.CPUPerGiB)
				f.add(name+" archived", 100*float64(c.offsets(partition.EarliestPendingUploadTimestamp))/float64(c.offsets(partition.LatestTimestamp)))
			})
		}
		for range *turns {
			measure("none", nil)
			for _, kind := range kinds() {
				measure(kind.Name, &kind)
				measure(kind.Name+" with backup", &kind, "--backup")
			}
		}
		for _, name := range names {
			t.Logf("%s, %s: %.0f %% were archived at the end", load, name, f.median(name+" archived"))
			f.compare(t, name+" MB/s", "none MB/s")
			f.compare(t, name+" p99 ms", "none p99 ms")
			f.compare(t, name+" CPU s/GiB", "none CPU s/GiB")
		}
	}
}

// The cache of each node is far smaller than the topic, so every replay is cold.
func TestReplay(t *testing.T) {
	for _, kind := range kinds() {
		t.Run(kind.Name, func(t *testing.T) {
			s, f := kind.Start(t), figures{}
			c := start(t, &s, "--archive-cache-bytes", "128MiB")
			c.bench("produce", "--records", fmt.Sprint(*records))
			replay := func() float64 { return c.bench("consume", "--records", fmt.Sprint(*records)).MBPerS }
			c.Eventually("the uploads", 10*time.Minute, func(context.Context) error { return c.reaches(partition.EarliestPendingUploadTimestamp, 0.95) })
			for range *turns {
				f.add("from the disks", replay())
			}
			_, err := exec.CommandContext(t.Context(), os.Getenv("BALSA_BINARY"), "topic", "alter", "t", "--archive-after", "1s", "-b", strings.Join(c.Brokers, ",")).Output()
			c.Must(err)
			c.Eventually("the files to go", 10*time.Minute, func(context.Context) error { return c.reaches(partition.EarliestLocalTimestamp, 1) })
			unix.Sync()
			for range *turns {
				f.add("plain GETs of 1 MiB", c.plainGets(s, 1<<20))
				f.add("plain GETs of 8 MiB", c.plainGets(s, 8<<20))
				f.add("from the archive", replay())
			}
			for _, base := range []string{"plain GETs of 1 MiB", "plain GETs of 8 MiB", "from the disks"} {
				f.compare(t, base, base)
				f.compare(t, "from the archive", base)
			}
		})
	}
}

func (c cluster) reaches(timestamp int64, share float64) error {
	if at, end := c.offsets(timestamp), c.offsets(partition.LatestTimestamp); float64(at) < share*float64(end) {
		return fmt.Errorf("%d of %d records", at, end)
	}
	return nil
}

// plainGets reads all segments in ranges, 16 at a time, drops the bytes, and returns the MB/s.
func (c cluster) plainGets(s stores.Store, rangeBytes int) float64 {
	s.Setenv(c.T)
	opened, err := store.Open(s.Config())
	c.Must(err)
	names, err := s.Names(c.Context())
	c.Must(err)
	var bytes atomic.Int64
	var gets errgroup.Group
	gets.SetLimit(16)
	began := time.Now()
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".segment") }) {
		gets.Go(func() error {
			buffer := make([]byte, rangeBytes)
			for from, size := int64(0), int64(1); from < size; from += int64(len(buffer)) {
				body, whole, err := opened.Get(c.Context(), name, from, int64(len(buffer)))
				if err != nil {
					return err
				}
				n, err := io.ReadFull(body, buffer[:min(whole-from, int64(len(buffer)))])
				if err = errors.Join(err, body.Close()); err != nil {
					return err
				}
				size = whole
				bytes.Add(int64(n))
			}
			return nil
		})
	}
	c.Must(gets.Wait())
	return float64(bytes.Load()) / 1e6 / time.Since(began).Seconds()
}
