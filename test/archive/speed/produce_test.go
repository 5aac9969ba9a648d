//go:build archive

package speed

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/client/operator"
	"balsa/server/partition"
	"balsa/test/archive/stores"
)

var (
	duration = flag.Duration("duration", time.Minute, "of one pass of producing")
	rate     = flag.Int("rate", 20_000, "records of 1 KiB per second in the load with a fixed rate")
)

// The variants alternate, so that a busy minute of the machine hits all of them.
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
				backupLag := c.watchBackup()
				r := c.bench(append([]string{"produce", "--duration", duration.String(), "--records", "1000000000"}, flags...)...)
				f.add(name+" lag", backupLag())
				f.add(name+" MB/s", r.MBPerS)
				f.add(name+" p99 ms", r.Latency.P99)
				f.add(name+" CPU s/GiB", r.Server.CPUPerGiB)
				f.add(name+" archived", 100*float64(c.offsets(partition.EarliestPendingUploadTimestamp))/float64(c.offsets(partition.LatestTimestamp)))
			})
		}
		for range *passes {
			measure("none", nil)
			for _, kind := range kinds() {
				measure(kind.Name, &kind)
				measure(kind.Name+" with backup", &kind, "--backup")
			}
		}
		for _, name := range names {
			t.Logf("%s, %s: %.0f %% were archived at the end; largest lag of the backup %.1f s",
				load, name, f.median(name+" archived"), f[name+" lag"])
			f.compare(t, name+" MB/s", "none MB/s")
			f.compare(t, name+" p99 ms", "none p99 ms")
			f.compare(t, name+" CPU s/GiB", "none CPU s/GiB")
		}
	}
}

// watchBackup looks at the backup's lag each second. stop returns the largest, in seconds.
func (c cluster) watchBackup() (stop func() float64) {
	nodes := operator.Cluster{Client: c.Client, Broker: func(id int32) kmsg.Requestor { return c.Client.Broker(int(id)) }}
	ctx, cancel := context.WithCancel(c.Context())
	var largest float64
	var watching sync.WaitGroup
	watching.Go(func() {
		timers.Every(ctx, time.Second, func() {
			if h, err := nodes.Health(ctx, 0); err == nil && h.Archive != nil {
				largest = max(largest, h.Archive.BackupLagSeconds)
			}
		})
	})
	return func() float64 {
		cancel()
		watching.Wait()
		return largest
	}
}
