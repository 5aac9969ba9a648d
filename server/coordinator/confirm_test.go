package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// depose elects node 2. Node 1 learns nothing about that.
func (f *fakeRaft) depose() {
	f.mu.Lock()
	f.machines = f.machines[1:]
	f.mu.Unlock()
	f.elect(2, true)
}

func fetchCode(r kmsg.Response) int16 { return r.(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode }

func TestDeposedCoordinatorTellsNoOffsets(t *testing.T) {
	in(t, 2, 1, func(t *testing.T, c *testCluster) {
		wantCode(t, "commit", commitCode(c.ask(1, commitRequest("g", 9))), nil)
		c.shards[0].depose()
		wantCode(t, "commit", commitCode(c.ask(2, commitRequest("g", 5))), nil)
		wantCode(t, "fetch", fetchCode(c.ask(1, fetchRequest(8, "g"))), kerr.NotCoordinator)
		if shards, floors := c.hosts[1].Committed([]metadata.TopicID{{9}}); len(shards)+len(floors) > 0 {
			t.Errorf("shards %v, floors %v", shards, floors)
		}
	})
}

func TestDeposedCoordinatorDeniesNoGroup(t *testing.T) {
	in(t, 2, 1, func(t *testing.T, c *testCluster) {
		c.shards[0].depose()
		wantCode(t, "commit", commitCode(c.ask(2, commitRequest("new", 5))), nil)
		req := &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{"other", "new"}}
		for _, g := range c.ask(1, req).(*kmsg.DescribeGroupsResponse).Groups {
			wantCode(t, g.Group, g.ErrorCode, kerr.NotCoordinator)
		}
	})
}

func TestDeposedCoordinatorDecidesNoTransaction(t *testing.T) {
	in(t, 2, 1, func(t *testing.T, c *testCluster) {
		first := kmsg.NewPtrInitProducerIDRequest()
		first.TransactionalID, first.TransactionTimeoutMillis = new("x"), 60_000
		producer := c.ask(1, first).(*kmsg.InitProducerIDResponse)
		add := AddPartitions{
			TransactionalID: "x", ProducerID: producer.ProducerID, Epoch: producer.ProducerEpoch,
			Partitions: []metadata.TopicPartition{{Topic: metadata.TopicID{9}}},
		}
		if err := c.hosts[1].AddPartitions(t.Context(), add)[0]; err != nil {
			t.Fatal(err)
		}
		marker := group.Marker{ProducerID: 7, Commit: true}
		if err := c.hosts[1].EndTransaction(t.Context(), 0, marker); err != nil {
			t.Fatal(err)
		}
		c.shards[0].depose()
		for _, add.VerifyOnly = range []bool{false, true} {
			if err := c.hosts[1].AddPartitions(t.Context(), add)[0]; err != kerr.NotCoordinator {
				t.Errorf("add, verify only %v: %v", add.VerifyOnly, err)
			}
		}
		end := kmsg.NewPtrEndTxnRequest()
		end.TransactionalID, end.ProducerID, end.ProducerEpoch = "x", producer.ProducerID, producer.ProducerEpoch+1
		wantCode(t, "end in a later epoch", c.ask(1, end).(*kmsg.EndTxnResponse).ErrorCode, kerr.NotCoordinator)
		if err := c.hosts[1].EndTransaction(t.Context(), 0, marker); err == nil {
			t.Error("a marker counts as repeated")
		}
	})
}

// The requests that come during a round share the next one, and fail if the term ends before.
func TestRequestsShareAConfirmation(t *testing.T) {
	for _, successor := range []raft.NodeID{raft.NoNode, 2} {
		in(t, 2, 1, func(t *testing.T, c *testCluster) {
			shard := c.shards[0]
			shard.roundTrip = time.Second
			var answers []<-chan kmsg.Response
			for range 10 {
				answers = append(answers, c.start(1, fetchRequest(8, "g")))
				synctest.Wait()
			}
			var want *kerr.Error
			rounds := 2
			if successor != raft.NoNode {
				shard.elect(successor, true)
				want, rounds = kerr.NotCoordinator, 1
			}
			for _, a := range answers {
				wantCode(t, "fetch", fetchCode(<-a), want)
			}
			if shard.rounds != rounds {
				t.Errorf("%d rounds, want %d", shard.rounds, rounds)
			}
		})
	}
}
