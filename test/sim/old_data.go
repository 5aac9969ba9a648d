package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/harness"
	"balsa/test/internal/releases"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// withRelease returns a plan that names the release whose data it inherits. So a saved plan keeps
// its meaning when the list of releases grows.
func withRelease(p *plan.Plan) (*plan.Plan, error) {
	if !p.Inherits() || p.Release != "" {
		return p, nil
	}
	all, err := releases.List()
	if err != nil {
		return p, err
	}
	named := *p
	named.Release = all[p.Seed%uint64(len(all))].Commit
	return &named, nil
}

// linkOldData gives a run the data of a release. The data is kept in the user's cache, so that the
// run can be repeated.
func (s *session) linkOldData(ctx context.Context, dir director.Dir, commit string) error {
	s.oldData.Lock()
	defer s.oldData.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	data := filepath.Join(cache, "balsa-sim", commit)
	if _, err := os.Stat(data); err != nil {
		if err := writeOldData(context.WithoutCancel(ctx), commit, data); err != nil {
			return fmt.Errorf("write data with the release %s: %w", commit, err)
		}
	}
	return os.Symlink(data, dir.OldData())
}

// writeOldData lets three real nodes of a release write a stream and a queue, and kills them.
func writeOldData(ctx context.Context, commit, to string) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(to), "new")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := releases.Build(commit, dir)
	if err != nil {
		return err
	}
	data := filepath.Join(dir, "data")
	cluster, err := harness.New(harness.Options{
		Binary: binary, Dir: dir, Nodes: 3, DataDir: func(id int32) string { return filepath.Join(data, fmt.Sprint(id)) },
	})
	if err != nil {
		return err
	}
	if err = cluster.Start(ctx); err == nil {
		err = fill(ctx, binary, cluster.Addresses())
	}
	if err = errors.Join(err, cluster.Close()); err != nil {
		return err
	}
	return os.Rename(data, to)
}

func fill(ctx context.Context, binary string, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer client.Close()
	for noun, kind := range map[string]plan.WorkKind{"topic": plan.Stream, "queue": plan.Queue} {
		topic := plan.OldTopic(kind)
		_, err := command("", binary, noun, "create", topic, "--partitions", fmt.Sprint(plan.OldPartitions), "--replicas", "3", "--brokers", strings.Join(brokers, ","))
		if err != nil {
			return err
		}
		for _, r := range work.OldRecords(topic) {
			if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
				return err
			}
		}
	}
	return nil
}
