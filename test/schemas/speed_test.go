//go:build schemas && speed

package schemas

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/client/loadgen"
)

var (
	passes = flag.Int("passes", 3, "passes of each row")
	load   = flag.Duration("load", 20*time.Second, "duration of a load in each pass")
	warmUp = flag.Duration("warm-up", 3*time.Minute, "load on Apicurio before it is measured")
	many   = flag.Int("versions", 100_000, "versions of the large registry")
)

const (
	few         = 1000
	connections = 16
)

// measured is a registry under load.
type measured struct {
	*suite

	pid   int
	ids   []int
	added int // versions after the first fill
}

// sized returns the nth of some compatible Avro schemas of about 1 KiB.
func sized(n int) *schema {
	fields := make([]string, 16)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"field_%d_%d","type":["null","string"],"default":null}`, i, n*(i/15))
	}
	return &schema{Text: `{"type":"record","name":"shop.Order","fields":[` + strings.Join(fields, ",") + `]}`}
}

// subjectOf gives each subject ten versions. With long, one subject has half of them all.
func subjectOf(n int, long bool) string {
	if long && n%2 == 0 {
		return "long"
	}
	return fmt.Sprint("s", n/10)
}

func (m *measured) post(path string, n int) answer {
	a, err := call(m.Context(), http.MethodPost, m.registries[0]+"/subjects/"+path, sized(n))
	if m.Must(err); !a.ok() {
		m.Fatal(a)
	}
	return a
}

func (m *measured) fill(versions int, long bool) *measured {
	for n := range versions {
		m.ids = append(m.ids, m.post(subjectOf(n, long)+"/versions", n).ID)
	}
	return m
}

// lookUps asks for random ids over several connections, and returns the answers in a second.
func (m *measured) lookUps(lasts time.Duration) float64 {
	var answers atomic.Int64
	clients, ctx := errgroup.WithContext(m.Context())
	began := time.Now()
	for range connections {
		clients.Go(func() error {
			for time.Since(began) < lasts {
				if err := m.lookUp(ctx); err != nil {
					return err
				}
				answers.Add(1)
			}
			return nil
		})
	}
	m.Must(clients.Wait())
	return float64(answers.Load()) / time.Since(began).Seconds()
}

func (m *measured) lookUp(ctx context.Context) error {
	address := fmt.Sprint(m.registries[0], "/schemas/ids/", m.ids[rand.IntN(len(m.ids))])
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	resp, err := web.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	n, err := io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusOK || n < 1000 {
		return fmt.Errorf("%s: status %d with %d bytes", address, resp.StatusCode, n)
	}
	return err
}

// latency returns the median time of a call, in ms.
func latency(calls int, one func()) float64 {
	times := make([]float64, calls)
	for i := range times {
		began := time.Now()
		one()
		times[i] = time.Since(began).Seconds() * 1000
	}
	return median(times)
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// megabytes measures a field of /proc/PID/status.
func megabytes(field string) func(*measured) float64 {
	return func(m *measured) float64 {
		kib, err := loadgen.ProcessField(m.pid, "status", field)
		m.Must(err)
		return float64(kib) * 1024 / 1e6
	}
}

// row measures two registries in turns, and prints the medians.
func row(name string, a, b *measured, measure func(*measured) float64) {
	var first, second, ratios []float64
	for range *passes {
		x, y := measure(a), measure(b)
		first, second, ratios = append(first, x), append(second, y), append(ratios, x/y)
	}
	fmt.Printf("| %s | %.5g | %.5g | %.3g |\n", name, median(first), median(second), median(ratios))
}

func startMeasured(t *testing.T) *measured {
	s := newSerialSuite(t)
	s.serve(1)
	return &measured{suite: s, pid: s.Cluster.Nodes[0].PID()}
}

// TestSpeed prints two tables for docs/benchmarks.md. It asserts only that all answers are right.
func TestSpeed(t *testing.T) {
	rate := func(m *measured) float64 { return m.lookUps(*load) }
	t.Run("Apicurio", func(t *testing.T) {
		peer := startOutside(newSerialSuite(t), "-Xmx512m")
		ours := startMeasured(t).fill(few, false)
		theirs := (&measured{suite: peer.suite, pid: peer.apicurio.PID()}).fill(few, false)
		for range 6 {
			t.Logf("warm-up: %.0f look-ups/s", theirs.lookUps(*warmUp/6))
		}
		fmt.Print("| 1,000 versions | balsa | Apicurio | ratio |\n| -- | -- | -- | -- |\n")
		row("look-ups by id/s", ours, theirs, rate)
		row("memory without the page cache, MB", ours, theirs, megabytes("RssAnon"))
		row("with the mapped files, MB", ours, theirs, megabytes("VmRSS"))
		fmt.Println()
	})
	t.Run("Scale", func(t *testing.T) {
		large, small := startMeasured(t).fill(*many, true), startMeasured(t).fill(few, true)
		fmt.Printf("| balsa | %d versions | %d | ratio |\n| -- | -- | -- | -- |\n", *many, few)
		row("look-ups by id/s", large, small, rate)
		row("a look-up by text, p50 in ms", large, small, func(m *measured) float64 {
			return latency(2000, func() {
				n := rand.IntN(len(m.ids))
				m.post(subjectOf(n, true), n)
			})
		})
		row("a registration, p50 in ms", large, small, func(m *measured) float64 {
			return latency(200, func() {
				m.added++
				m.post(subjectOf(m.added, true)+"/versions", *many+m.added)
			})
		})
		row("memory without the page cache, MB", large, small, megabytes("RssAnon"))
	})
}
