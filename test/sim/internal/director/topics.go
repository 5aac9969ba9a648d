package director

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// scratchTopics are the topics that operators create and delete during the load.
type scratchTopics struct {
	mu     sync.Mutex
	exists map[string]bool // only the topics whose last change was acknowledged
}

func (s *scratchTopics) changed(name string, exists bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.exists == nil {
		s.exists = map[string]bool{}
	}
	if s.exists[name] = exists; err != nil {
		delete(s.exists, name)
	}
}

// useScratchTopic creates a topic, writes to it and adds a partition. It deletes every second one
// after a while.
func (d *Director) useScratchTopic(c *work.Client, s plan.Step) error {
	name := fmt.Sprint("scratch-", s.Seed)
	ctx, cancel := context.WithTimeout(c.Ctx, 10*time.Second+s.For)
	defer cancel()
	configs := map[string]*string{}
	if a := d.Env.Plan.Archive; a != nil {
		for config, value := range work.ArchiveConfigs(a, true) {
			configs[config] = &value
		}
	}
	_, err := c.Admin().CreateTopic(ctx, 1, int16(d.Env.Plan.Replicas), configs, name)
	if d.scratch.changed(name, true, err); err != nil {
		return err
	}
	c.Kafka().Produce(ctx, &kgo.Record{Topic: name, Value: []byte(name)}, nil)
	err = work.OperatorOf(c.Kafka()).Grow(ctx, name, 2)
	if a := d.Env.Plan.Archive; a != nil {
		for range 4 { // so that some segments are sealed
			c.Kafka().ProduceSync(ctx, &kgo.Record{Topic: name, Value: make([]byte, a.SegmentBytes/2)})
		}
	}
	if s.Seed%2 == 0 {
		return err
	}
	time.Sleep(s.For)
	_, failed := c.Admin().DeleteTopic(ctx, name)
	d.scratch.changed(name, false, failed)
	return errors.Join(err, failed)
}

// checkScratchTopics checks that acknowledged creations and deletions have lasted.
func (d *Director) checkScratchTopics(c *work.Client) error {
	return c.Await("list the topics", func(ctx context.Context) error {
		topics, err := c.Admin().ListTopics(ctx)
		for name, exists := range d.scratch.exists {
			if err == nil && topics.Has(name) != exists {
				d.Violate(check.Lost, "topic %s: exists is %t, although the opposite was acknowledged", name, !exists)
			}
		}
		return err
	})
}
