//go:build archive

package speed

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"balsa/test/archive/stores"
	"balsa/test/fixture"
	"balsa/test/harness"
)

var passes = flag.Int("turns", 3, "how often each figure is measured; the median counts")

const partitions = 3

// cluster is three nodes with the topic "t".
type cluster struct{ *fixture.Fixture }

func start(t *testing.T, s *stores.Store, flags ...string) cluster {
	t.Helper()
	unix.Sync() // the files of the last pass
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

// figures are the values of each pass, by name.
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
