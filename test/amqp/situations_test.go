//go:build e2e || rabbitmq

package amqp

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/test/harness"
	"balsa/test/internal/amqpscript"
)

var (
	addresses    = flag.String("addr", "", "play against the running brokers at `host:port[,host:port...]`")
	frameTimeout = flag.Duration("frame-timeout", 30*time.Second, "how long to wait for an expected frame")
	concurrency  = flag.Int("concurrency", 16, "how many situations run at once")
)

func TestSituations(t *testing.T) {
	t.Parallel()
	b := broker(amqpscript.Balsa, func() []string {
		_, listeners := startBalsa(t)
		return listeners
	})
	forEach(t, load(t), b.Play)
}

// broker returns the brokers of -addr, or else starts them.
func broker(name string, start func() []string) amqpscript.Broker {
	b := amqpscript.Broker{Name: name, Addresses: strings.Split(*addresses, ","), Timeout: *frameTimeout}
	if *addresses == "" {
		b.Addresses = start()
	}
	return b
}

// startBalsa starts three nodes, and returns them with their addresses for AMQP.
func startBalsa(t *testing.T) (_ *harness.Cluster, listeners []string) {
	binary, err := harness.Build(t.TempDir())
	must(t, err)
	cluster, err := harness.New(harness.Options{Binary: binary, Dir: t.TempDir(), Nodes: 3})
	must(t, err)
	ports, err := harness.FreePorts(len(cluster.Nodes))
	must(t, err)
	for i, n := range cluster.Nodes {
		listeners = append(listeners, fmt.Sprint("127.0.0.1:", ports[i]))
		n.Argv = append(n.Argv, "--amqp-listen", listeners[i])
	}
	t.Cleanup(func() {
		for _, n := range cluster.Nodes {
			if !n.Running() {
				t.Errorf("%s has ended:\n%s", n.Name, n.LastLines(40))
			}
		}
		must(t, cluster.Close())
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must(t, cluster.Start(ctx))
	return cluster, listeners
}

type transcript struct {
	path       string
	situations []*amqpscript.Situation
}

func load(t *testing.T) (all []transcript) {
	paths, err := filepath.Glob("testdata/*.txt")
	if len(paths) == 0 {
		t.Fatalf("testdata has no transcripts: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(t, err)
		situations, err := amqpscript.Parse(string(text))
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all = append(all, transcript{path, situations})
	}
	return all
}

// forEach runs a subtest FILE/NAME for each situation. Situations mostly wait, so more of them run
// at once than t.Parallel would allow.
func forEach(t *testing.T, all []transcript, play func(*amqpscript.Situation) error) {
	var group errgroup.Group
	group.SetLimit(*concurrency)
	for _, file := range all {
		for _, s := range file.situations {
			group.Go(func() error {
				t.Run(strings.TrimSuffix(filepath.Base(file.path), ".txt")+"/"+s.Name, func(t *testing.T) {
					if err := play(s); err != nil {
						t.Errorf("%s: %v", file.path, err)
					}
				})
				return nil
			})
		}
	}
	must(t, group.Wait())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestManualListsEachDifference(t *testing.T) {
	page, err := os.ReadFile("../../docs/amqp.md")
	must(t, err)
	listed, stated, count := map[string]bool{}, map[string]bool{}, 0
	for _, title := range regexp.MustCompile(`(?m)^- \*\*(.+?)\.\*\*`).FindAllStringSubmatch(string(page), -1) {
		listed[strings.ReplaceAll(strings.ToLower(title[1]), " ", "-")] = true
	}
	for _, file := range load(t) {
		count += len(file.situations)
		for _, s := range file.situations {
			for _, id := range s.Differences {
				stated[id] = true
			}
		}
	}
	if !maps.Equal(listed, stated) || !strings.Contains(string(page), fmt.Sprint(count, " situations")) {
		t.Errorf("docs/amqp.md lists %v, but the %d situations have %v", listed, count, stated)
	}
}
