package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/coordinator/group"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// MarkerWriter writes transaction markers to the partitions and coordinator shards that this node
// leads. It implements handler.Markers.
type MarkerWriter struct {
	partitions *partition.Manager
	shards     *coordinator.Host
}

var _ handler.Markers = MarkerWriter{}

// WriteMarkers implements handler.Markers. It proposes all markers before it waits for the first.
func (w MarkerWriter) WriteMarkers(ctx context.Context, markers []handler.TransactionMarker) []error {
	errs := make([]error, len(markers))
	appends := make([]*partition.Append, len(markers))
	var wg sync.WaitGroup
	for i := range markers {
		m := &markers[i]
		if m.Partition.Topic == metadata.CoordinatorTopic {
			wg.Go(func() {
				errs[i] = w.shards.EndTransaction(ctx, m.Partition.Partition, group.Marker(m.Marker))
			})
			continue
		}
		appends[i], errs[i] = w.propose(m)
	}
	for i, a := range appends {
		if a != nil {
			_, errs[i] = a.Wait(ctx)
		}
	}
	wg.Wait()
	for i, err := range errs {
		errs[i] = markerError(err)
	}
	return errs
}

func (w MarkerWriter) propose(m *handler.TransactionMarker) (*partition.Append, error) {
	p, err := w.partitions.Get(m.Partition.Topic, m.Partition.Partition)
	if err != nil {
		return nil, err
	}
	return p.WriteMarker(m.Marker)
}

// markerError turns the errors of a group's coordinator shard into NOT_LEADER_OR_FOLLOWER, as Kafka
// does. The sender then looks for the leader again.
func markerError(err error) error {
	var known *kerr.Error
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &known):
		return fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, err)
	case known == kerr.NotCoordinator, known == kerr.CoordinatorLoadInProgress, known == kerr.CoordinatorNotAvailable:
		return fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, err)
	}
	return err
}

// serve writes the markers that a coordinator sends.
func (w MarkerWriter) serve(ctx context.Context, _ raft.NodeID, markers markerBatch) (peer.Errors, error) {
	return w.WriteMarkers(ctx, markers), nil
}

const markersService peer.Service[markerBatch, peer.Errors] = peer.Markers

// markerBatch asks a broker to write transaction markers. The answer has an error for each.
type markerBatch []handler.TransactionMarker

// Fields implements wire.Message.
func (b *markerBatch) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]handler.TransactionMarker)(b), 16+6, func(m *handler.TransactionMarker) {
		wire.ID(f, &m.Partition.Topic)
		wire.Int(f, &m.Partition.Partition)
		wire.Int(f, &m.ProducerID)
		wire.Int(f, &m.ProducerEpoch)
		wire.Int(f, &m.CoordinatorEpoch)
		f.Bool(&m.Commit)
		wire.Byte(f, &m.TransactionVersion)
	})
}
