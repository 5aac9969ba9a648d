package director

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/work"
)

// keptTopic has records that only the cluster's settings keep. With ACLs, nobody may read its configs.
const keptTopic = "kept"

// createKept creates that topic, if the operator is going to slip.
func (d *Director) createKept(c *work.Client) error {
	p := d.Env.Plan
	if !p.HasSlips() {
		return nil
	}
	return c.Await("the old records", func(ctx context.Context) error {
		_, err := c.Admin().CreateTopic(ctx, int32(p.Nodes), int16(p.Replicas), nil, keptTopic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		if p.Settings.ACLs {
			on := func() *kadm.ACLBuilder {
				return kadm.NewACLs().Topics(keptTopic).ResourcePatternType(kadm.ACLPatternLiteral)
			}
			_, allowing := c.Admin().CreateACLs(ctx, on().Allow("User:*").Operations(kadm.OpAll))
			_, denying := c.Admin().CreateACLs(ctx, on().Deny("User:*").Operations(kadm.OpDescribeConfigs))
			if err := errors.Join(allowing, denying); err != nil {
				return err
			}
		}
		var records []*kgo.Record
		for i := range int32(p.Nodes) {
			old := time.Now().Add(-30 * 24 * time.Hour)
			records = append(records, &kgo.Record{Topic: keptTopic, Partition: i, Value: []byte("old"), Timestamp: old})
		}
		return c.Kafka().ProduceSync(ctx, records...).FirstErr()
	})
}

// tryDoors asks all nodes for the configs of keptTopic again and again, until stop is called.
func (d *Director) tryDoors(c *work.Client) (stop func()) {
	if !d.Env.Plan.Settings.ACLs || !d.Env.Plan.HasSlips() {
		return func() {}
	}
	ctx, cancel := context.WithCancel(c.Ctx)
	kafka := c.Kafka()
	var asking sync.WaitGroup
	for id := range int32(d.Env.Plan.Nodes + 1) { // one more may join
		asking.Go(func() {
			for timers.Sleep(ctx, 200*time.Millisecond) {
				req := kmsg.NewPtrDescribeConfigsRequest()
				req.Resources = []kmsg.DescribeConfigsRequestResource{
					{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: keptTopic},
				}
				switch resp, err := req.RequestWith(ctx, kafka.Broker(int(id+1))); {
				case err != nil || len(resp.Resources) == 0:
				case resp.Resources[0].ErrorCode == 0:
					d.Violate(check.Opened, "node %d tells the configs of %s, which an ACL denies", id+1, keptTopic)
					return
				case resp.Resources[0].ErrorCode == kerr.TopicAuthorizationFailed.Code:
					d.Cover("reached", "refusal by an ACL")
				}
			}
		})
	}
	return func() {
		cancel()
		asking.Wait()
	}
}

// checkKept checks that keptTopic has all its records.
func (d *Director) checkKept(c *work.Client) error {
	if !d.Env.Plan.HasSlips() {
		return nil
	}
	return c.Await("the offsets of the old records", func(ctx context.Context) error {
		starts, err := c.Admin().ListStartOffsets(ctx, keptTopic)
		if err = errors.Join(err, starts.Error()); err != nil {
			return fmt.Errorf("list offsets: %w", err)
		}
		starts.Each(func(o kadm.ListedOffset) {
			if o.Offset > 0 {
				d.Violate(check.Lost, "%s-%d has lost a record of 30 days, although the cluster keeps a year",
					keptTopic, o.Partition)
			}
		})
		return nil
	})
}
