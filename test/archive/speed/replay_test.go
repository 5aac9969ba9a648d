//go:build archive

package speed

import (
	"context"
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

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"balsa/server/partition"
	"balsa/server/platform/store"
	"balsa/test/archive/stores"
)

var (
	records = flag.Int("records", 4_000_000, "records of 1 KiB that are replayed")
	latency = flag.Duration("latency", 0, "of each request to SeaweedFS in a replay, by a proxy; Amazon S3 has about 30ms")
)

// The cache of each node is far smaller than the topic, so every replay is cold.
func TestReplay(t *testing.T) {
	for _, kind := range kinds() {
		t.Run(kind.Name, func(t *testing.T) {
			s, f := kind.Start(t), figures{}
			if *latency > 0 && s.Endpoint != "" {
				proxy := stores.NewProxy(t, s)
				proxy.Set(stores.Faults{Delay: *latency})
				s = proxy.Store
			}
			c := start(t, &s, "--archive-cache-bytes", "128MiB")
			c.bench("produce", "--records", fmt.Sprint(*records))
			replay := func() float64 { return c.bench("consume", "--records", fmt.Sprint(*records)).MBPerS }
			c.Eventually("the uploads", 10*time.Minute, func(context.Context) error { return c.reaches(partition.EarliestPendingUploadTimestamp, 0.95) })
			for range *passes {
				f.add("from the disks", replay())
			}
			_, err := exec.CommandContext(t.Context(), os.Getenv("BALSA_BINARY"), "topic", "alter", "t", "--archive-after", "1s", "-b", strings.Join(c.Brokers, ",")).Output()
			c.Must(err)
			c.Eventually("the files to go", 10*time.Minute, func(context.Context) error { return c.reaches(partition.EarliestLocalTimestamp, 1) })
			unix.Sync()
			for range *passes {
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
