package console

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record reads one record.
func (c *Cluster) Record(ctx context.Context, topic string, partition int32, offset int64) (*kgo.Record, error) {
	return c.record(ctx, topic, partition, offset)
}
