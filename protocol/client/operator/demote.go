package operator

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/nodestate"
)

// Demote keeps leaderships off a node, or allows them again. Its replicas stay.
func (c *Cluster) Demote(ctx context.Context, node int32, demoted bool) error {
	var value *string
	if demoted {
		value = new("true")
	}
	if err := c.alterNode(ctx, node, nodestate.DemoteConfig, value); err != nil {
		return fmt.Errorf("set %s of node %d: %w", nodestate.DemoteConfig, node, err)
	}
	return nil
}

// Duties are the leaderships of a node.
type Duties struct {
	Controller bool
	// Movable are the partitions that have other replicas, and Only those that have none.
	Movable, Only []Partition
}

// Duties returns the leaderships of a node, without those of exclusive queues.
func (c *Cluster) Duties(ctx context.Context, node int32) (Duties, error) {
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, kmsg.NewPtrMetadataRequest())
	if err == nil {
		err = dropExclusive(ctx, c.Client, metadata)
	}
	if err != nil {
		return Duties{}, fmt.Errorf("read metadata: %w", err)
	}
	d := Duties{Controller: metadata.ControllerID == node}
	for _, t := range topicsOf(metadata) {
		for _, p := range t.Partitions {
			switch name := (Partition{t.Name, p.Partition}); {
			case p.Leader != node:
			case len(p.Replicas) == 1:
				d.Only = append(d.Only, name)
			default:
				d.Movable = append(d.Movable, name)
			}
		}
	}
	return d, nil
}
