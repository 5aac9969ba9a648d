package remote

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

type noIDs struct{}

func (noIDs) Take() (int64, bool)   { return 0, false }
func (noIDs) Await(context.Context) {}

// A request follows the coordinator: it continues past a node that is down, a former coordinator,
// and an election.
func TestAddPartitionsFindsTheCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		image := metadata.NewImage().Apply(8, nil)
		image.SetTopic(&metadata.Topic{ID: metadata.CoordinatorTopic, Partitions: make([]metadata.Partition, 4)})
		host, err := coordinator.New(coordinator.Config{
			Node: 1, Group: group.DefaultConfig(), Txn: txn.DefaultConfig(),
			Image: func() *metadata.Image { return image }, ProducerIDs: noIDs{}, CommitTimeout: time.Second,
			Logger:   slog.New(slog.DiscardHandler),
			Complete: func(context.Context, txn.Completion, func()) {},
		})
		if err != nil {
			t.Fatal(err)
		}
		leaders := []raft.NodeID{raft.NoNode, 2, 3, 1, 2}
		var asked []coordinator.AddPartitions
		var network peertest.Network
		for _, node := range []raft.NodeID{2, 3} {
			peer.Handle(network.Node(node), transactionsService, func(_ context.Context, _ raft.NodeID, req addPartitions) (peer.Errors, error) {
				asked = append(asked, coordinator.AddPartitions(req))
				switch {
				case len(asked) == 1:
					return nil, errors.New("the first attempt fails")
				case node == 3:
					return peer.Errors{kerr.NotCoordinator, kerr.NotCoordinator}, nil
				}
				return peer.Errors{nil, kerr.TransactionAbortable}, nil
			})
		}
		tr := &Transactions{coordinator: host, Config: Config{
			Peers: network.Node(1), Image: func() *metadata.Image { return image },
			Leader: func(topic metadata.TopicID, _ int32) raft.Leadership {
				if topic != metadata.CoordinatorTopic {
					t.Errorf("asks for the leader of %v", topic)
				}
				l := leaders[0]
				if len(leaders) > 1 {
					leaders = leaders[1:]
				}
				return raft.Leadership{Leader: l}
			},
		}}
		peer.Handle(tr.Peers, transactionsService, tr.serve)
		errs := tr.AddPartitions(context.Background(), "tx", 5, 3, []metadata.TopicPartition{tp(0), tp(1)}, true)
		if len(asked) != 3 || errs[0] != nil || !errors.Is(errs[1], kerr.TransactionAbortable) {
			t.Errorf("asked %d times: %v", len(asked), errs)
		}
		if a := asked[2]; !a.VerifyOnly || a.Metadata != 8 || a.Version != 0 || a.ProducerID != 5 || a.Epoch != 3 || len(a.Partitions) != 2 {
			t.Errorf("asked %+v", a)
		}
		leaders = []raft.NodeID{raft.NoNode}
		began := time.Now()
		errs = tr.AddPartitions(context.Background(), "tx", 5, 3, []metadata.TopicPartition{tp(0)}, false)
		if !errors.Is(errs[0], kerr.CoordinatorNotAvailable) || time.Since(began) != retryTimeout {
			t.Errorf("without a coordinator: %v after %v", errs, time.Since(began))
		}
		host.Close()
	})
}
