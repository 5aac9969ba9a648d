package director

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/internal/check"
	"balsa/test/sim/internal/work"
)

// AwaitHealth waits until `balsa cluster status` would call the cluster healthy, whichever node it
// asks, and no partition moves.
func (d *Director) AwaitHealth(c *work.Client) error {
	cluster := work.OperatorOf(c.Kafka())
	return c.Await("the cluster is not healthy", func(ctx context.Context) error {
		nodes := d.Cluster.Nodes()
		if _, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Kafka()); err != nil { // so that the client knows all nodes
			return err
		}
		for _, n := range nodes {
			h, err := cluster.Survey(ctx, cluster.Broker(n.ID))
			if err != nil {
				return fmt.Errorf("node %d: %w", n.ID, err)
			}
			cluster.CheckVoters(ctx, h)
			if h.Judge(len(nodes)); !h.Healthy || h.Moving > 0 {
				return fmt.Errorf("node %d says: %s; %+v; moving: %v", n.ID, strings.Join(h.Problems, "; "), h.Troubled, h.Moves)
			}
		}
		return nil
	})
}

// epochs returns the leader epochs of all partitions.
func epochs(c *work.Client) (map[string]int32, error) {
	found := map[string]int32{}
	return found, c.Await("read the leader epochs", func(ctx context.Context) error {
		topics, err := c.Admin().ListTopicsWithInternal(ctx)
		topics.EachPartition(func(p kadm.PartitionDetail) {
			found[fmt.Sprintf("%s/%d", p.Topic, p.Partition)] = p.LeaderEpoch
			err = errors.Join(err, p.Err)
		})
		return err
	})
}

// checkEpochs checks that no partition has had an election since before.
func (d *Director) checkEpochs(c *work.Client, before map[string]int32) error {
	after, err := epochs(c)
	for partition, epoch := range before {
		if err == nil && after[partition] != epoch {
			d.Violate(check.Elected, "%s went from epoch %d to %d", partition, epoch, after[partition])
		}
	}
	return err
}
