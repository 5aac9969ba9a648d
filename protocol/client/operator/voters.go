package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// mostVoters is raft.MetadataVoters.
const mostVoters = 5

// maxLag is raft.MaxLag.
const maxLag = 5 * time.Second

// ErrStillVotes means that the removal of a node has not ended.
var ErrStillVotes = errors.New("it still votes on the metadata")

// Voters are the nodes that vote on the metadata.
type Voters []int32

// Voters asks for the voters. A Kafka cluster has none here: its voters need not be brokers.
func (c *Cluster) Voters(ctx context.Context) (Voters, error) {
	q, err := describeQuorum(ctx, c.Client)
	return q.voters(), err
}

// quorum is the metadata group as its leader describes it. Nil: there is none.
type quorum kmsg.DescribeQuorumResponseTopicPartition

func describeQuorum(ctx context.Context, broker kmsg.Requestor) (*quorum, error) {
	versions, err := (&kmsg.ApiVersionsRequest{ClientSoftwareName: "balsa", ClientSoftwareVersion: "1"}).RequestWith(ctx, broker)
	if err != nil {
		return nil, fmt.Errorf("read the features: %w", err)
	}
	ofBalsa := func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == "queue.version" }
	if !slices.ContainsFunc(versions.SupportedFeatures, ofBalsa) {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, broker)
	if err = cmp.Or(err, kafkaerr.FromCode(orEmpty(resp).ErrorCode, orEmpty(resp).ErrorMessage)); err != nil {
		return nil, fmt.Errorf("list the voters of the metadata: %w", err)
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errMismatch
	}
	return (*quorum)(&resp.Topics[0].Partitions[0]), nil
}

func (q *quorum) voters() (voters Voters) {
	for _, v := range orEmpty(q).CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	return voters
}

// behind returns the voters that lack committed entries, and have not caught up for maxLag.
func (q *quorum) behind() (behind []int32) {
	var now int64 // the leader's own time
	for _, v := range orEmpty(q).CurrentVoters {
		now = max(now, v.LastCaughtUpTimestamp)
	}
	for _, v := range orEmpty(q).CurrentVoters {
		if v.LogEndOffset < q.HighWatermark && now-v.LastCaughtUpTimestamp > maxLag.Milliseconds() {
			behind = append(behind, v.ReplicaID)
		}
	}
	return behind
}

// Awaited returns the live nodes that are due to get a vote and have none yet. The cluster gives
// votes to the lowest ids, until it has as large an odd number of voters as it can, up to five.
func (v Voters) Awaited(alive []int32) []int32 {
	learners := slices.Sorted(slices.Values(without(alive, v)))
	want := min(len(v)+len(learners), mostVoters)
	want -= 1 - want%2
	if len(v) == 0 || len(v) >= want {
		return nil
	}
	return learners[:want-len(v)]
}

// AwaitedVoters returns the live nodes of a layout that are due to get a vote and have none yet.
func (c *Cluster) AwaitedVoters(ctx context.Context, l *Layout) ([]int32, error) {
	voters, err := c.Voters(ctx)
	var alive []int32
	for _, b := range l.Brokers {
		if l.Alive[b.ID] {
			alive = append(alive, b.ID)
		}
	}
	return voters.Awaited(alive), err
}

// problems returns the reasons why the metadata survives fewer failures than the nodes suggest.
func (v Voters) problems(nodes []int32) (problems []string) {
	for _, id := range without(v, nodes) {
		problems = append(problems, fmt.Sprintf("node %d is not in the cluster, but votes on the metadata: "+
			"start it, or run `balsa cluster remove %d`", id, id))
	}
	for _, id := range v.Awaited(nodes) {
		problems = append(problems, fmt.Sprintf("node %d has no vote on the metadata yet: another failure may stop the cluster", id))
	}
	return problems
}

// CheckVoters compares the voters with the nodes, and adds to the problems that Judge counts. It
// asks nothing while the cluster has a node that is down or no controller: that is the cause then.
func (c *Cluster) CheckVoters(ctx context.Context, h *Health) {
	if h.Refused || h.Controller < 0 || h.Up() < len(h.Nodes) {
		return
	}
	q, err := describeQuorum(ctx, c.Broker(h.Controller))
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		h.fail(faultf("if that lasts, read its log", "the controller does not tell who votes on the metadata"))
	}
	var nodes []int32
	for i := range h.Nodes {
		nodes = append(nodes, h.Nodes[i].ID)
	}
	for _, problem := range q.voters().problems(nodes) {
		h.fail(faultf("", "%s", problem))
	}
	for _, id := range q.behind() {
		if slices.Contains(nodes, id) {
			h.fail(faultf("",
				"node %d is behind on the metadata: another failure may stop the cluster; see its log", id))
		}
	}
}

// Unregister removes a node from the cluster. It succeeds when the node is not registered and has
// no vote. After an error the call may be repeated.
func (c *Cluster) Unregister(ctx context.Context, id int32) error {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	resp, err := req.RequestWith(ctx, c.Client)
	err = cmp.Or(err, kafkaerr.FromCode(orEmpty(resp).ErrorCode, orEmpty(resp).ErrorMessage))
	if err != nil && !errors.Is(err, kerr.BrokerIDNotRegistered) {
		return err
	}
	voters, err := c.Voters(ctx) // a node that is not registered may still vote
	if slices.Contains(voters, id) {
		return ErrStillVotes
	}
	return err
}
