//go:build e2e

package e2e

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// reassign moves the only partition of a topic and waits until the move has ended.
func reassign(t *testing.T, c *harness.Cluster, adm *kadm.Client, topic string, to ...int32) {
	t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(topic, 0, to)
	responses, err := adm.AlterPartitionAssignments(within(t), req)
	must(t, err)
	must(t, responses.Error())
	inSync(t, c, topic, to...)
}

// inSync waits until every broker reports these replicas of a topic's only partition, all in sync.
// It asks every broker, because a restarted one knows first that its own replicas are behind.
func inSync(t *testing.T, c *harness.Cluster, topic string, want ...int32) {
	t.Helper()
	slices.Sort(want)
	cl := client(t, c)
	must(t, cl.Ping(within(t)))
	eventually(t, "the replicas are in sync", func() bool {
		for _, n := range want {
			replicas, isr := replicasSeenBy(t, cl, n, topic)
			if !slices.Equal(replicas, want) || !slices.Equal(isr, want) {
				return false
			}
		}
		return true
	})
}

// replicasSeenBy returns the sorted replicas of a topic's only partition and its ISR, as one broker
// reports them.
func replicasSeenBy(t *testing.T, cl *kgo.Client, node int32, topic string) (replicas, isr []int32) {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = kmsg.StringPtr(topic)
	req.Topics = append(req.Topics, rt)
	r, err := cl.Broker(int(node)).Request(t.Context(), req)
	if err != nil {
		return nil, nil // the broker does not know the topic yet
	}
	m := r.(*kmsg.MetadataResponse)
	if len(m.Topics) != 1 || len(m.Topics[0].Partitions) != 1 {
		return nil, nil
	}
	p := m.Topics[0].Partitions[0]
	slices.Sort(p.Replicas)
	slices.Sort(p.ISR)
	return p.Replicas, p.ISR
}

// TestJoin adds a node to a cluster, moves a partition to it alone, and restarts it.
func TestJoin(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "moved", 1)
	produce(t, client(t, c), "moved", "a", "b")
	fourth, err := c.Join()
	must(t, err)
	must(t, c.Restore(within(t), fourth))
	adm := admin(t, c)
	reassign(t, c, adm, "moved", 4, 1)
	reassign(t, c, adm, "moved", 4)
	cl := client(t, c)
	if next := produce(t, cl, "moved", "c"); next != 2 {
		t.Errorf("the next record got offset %d, want 2", next)
	}
	must(t, c.Restart(within(t), fourth, 0))
	wantValues(t, consume(t, c, "moved", kgo.NewOffset().At(0), 3), 0, "a", "b", "c")
}

// metadataVoters returns the brokers that vote on the metadata, or none if no broker answers.
func metadataVoters(t *testing.T, cl *kgo.Client) []int32 {
	t.Helper()
	voters, _ := harness.MetadataVoters(t.Context(), cl)
	return voters
}

// TestLostDataDirectory replaces a disk as the manual says. TestNodeThatForgotWaitsForItsOperator leaves out --join.
func TestLostDataDirectory(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "kept", 1)
	cl := client(t, c)
	produce(t, cl, "kept", "a", "b")
	lost := c.Nodes[2]
	must(t, lost.Kill())
	must(t, os.RemoveAll(lost.DataDir))
	produce(t, cl, "kept", "c")
	lost.Argv = append(lost.Argv, "--join", c.Seeds()[:strings.LastIndex(c.Seeds(), ",")])
	must(t, c.Restore(within(t), lost))
	inSync(t, c, "kept", 1, 2, 3)
	eventually(t, "it votes on the metadata again", func() bool { return slices.Contains(metadataVoters(t, cl), lost.ID) })
	must(t, c.Nodes[0].Kill()) // the cluster now depends on the vote and the data of the rebuilt node
	produce(t, client(t, c), "kept", "d")
	wantValues(t, consume(t, c, "kept", kgo.NewOffset().At(0), 4), 0, "a", "b", "c", "d")
}

// TestSingleNodeGrows makes a cluster of three out of a single node, restarts all of it, and then
// kills the first node and restarts again.
func TestSingleNodeGrows(t *testing.T) {
	t.Parallel()
	c, err := harness.New(harness.Options{Binary: balsa, Dir: t.TempDir(), Nodes: 1, Flags: []string{"--log-level", "warn"}})
	must(t, err)
	fixture.Own(t, c)
	first := c.Nodes[0]
	first.Argv = append(first.Argv, "--peer-listen", c.Seeds())
	must(t, c.Start(within(t)))
	createTopic(t, c, "grown", 1)
	cl := client(t, c)
	produce(t, cl, "grown", "a", "b")
	for range 2 {
		n, err := c.Join()
		must(t, err)
		must(t, n.Process.Start())
	}
	must(t, c.WaitServing(within(t)))
	adm := admin(t, c)
	var req kadm.AlterPartitionAssignmentsReq
	for shard := range int32(16) {
		req.Assign("__consumer_offsets", shard, []int32{1 + shard%3, 1 + (shard+1)%3, 1 + (shard+2)%3})
	}
	req.Assign("grown", 0, []int32{2, 3, 1})
	responses, err := adm.AlterPartitionAssignments(within(t), req)
	must(t, err)
	must(t, responses.Error())
	eventually(t, "all has moved, and three vote", func() bool {
		list, err := adm.ListPartitionReassignments(t.Context(), nil)
		return err == nil && len(list) == 0 && len(metadataVoters(t, cl)) == 3
	})
	inSync(t, c, "grown", 1, 2, 3)
	for _, n := range c.Nodes {
		must(t, n.Kill())
	}
	must(t, c.Start(within(t))) // the election needs voters whose addresses are only in the metadata
	inSync(t, c, "grown", 1, 2, 3)
	must(t, first.Kill())
	produce(t, client(t, c), "grown", "c")
	wantValues(t, consume(t, c, "grown", kgo.NewOffset().At(0), 3), 0, "a", "b", "c")

	// The first node misses a change, so only a node that joined can win the next election.
	eventually(t, "the others change the metadata", func() bool {
		_, err := admin(t, c).CreateTopic(within(t), 1, 1, nil, "later")
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	for _, n := range c.Nodes[1:] {
		must(t, n.Kill())
	}
	must(t, c.Start(within(t)))
}

// TestControllerIsRemoved removes the leader of the metadata while it runs. Started again with the
// same flags, it returns to the cluster.
func TestControllerIsRemoved(t *testing.T) {
	t.Parallel()
	c := start(t, 4)
	createTopic(t, c, "stays", 1)
	cl, adm := client(t, c), admin(t, c)
	produce(t, cl, "stays", "a")
	m, err := adm.Metadata(within(t))
	must(t, err)
	leaves := m.Controller
	var rest []int32
	for _, n := range c.Nodes {
		if n.ID != leaves {
			rest = append(rest, n.ID)
		}
	}
	var req kadm.AlterPartitionAssignmentsReq
	for shard := range int32(16) {
		req.Assign("__consumer_offsets", shard, rest)
	}
	req.Assign("stays", 0, rest)
	responses, err := adm.AlterPartitionAssignments(within(t), req)
	must(t, err)
	must(t, responses.Error())
	eventually(t, "all has moved", func() bool {
		list, err := adm.ListPartitionReassignments(t.Context(), nil)
		return err == nil && len(list) == 0
	})
	unregister := kmsg.NewPtrUnregisterBrokerRequest()
	unregister.BrokerID = leaves
	answer, err := unregister.RequestWith(within(t), cl)
	must(t, err)
	must(t, kerr.ErrorForCode(answer.ErrorCode))
	eventually(t, "it votes no more, and another one leads", func() bool {
		voters := metadataVoters(t, cl)
		m, err := adm.Metadata(t.Context())
		return err == nil && len(voters) == 3 && !slices.Contains(voters, leaves) && m.Controller != leaves
	})
	must(t, c.Node(leaves).Kill())
	produce(t, client(t, c), "stays", "b")
	_, err = adm.CreateTopic(within(t), 1, 3, nil, "new")
	must(t, err)
	wantValues(t, consume(t, c, "stays", kgo.NewOffset().At(0), 2), 0, "a", "b")
	must(t, c.Restore(within(t), c.Node(leaves)))
	reassign(t, c, adm, "stays", leaves)
	wantValues(t, consume(t, c, "stays", kgo.NewOffset().At(0), 2), 0, "a", "b")
}

// TestPeersOfAnotherCluster starts a node with the --peers of another cluster by mistake. The node
// serves nobody, and its data stays as it was.
func TestPeersOfAnotherCluster(t *testing.T) {
	t.Parallel()
	c, other := start(t, 3), start(t, 3)
	createTopic(t, c, "kept", 1)
	produce(t, client(t, c), "kept", "a", "b")
	lost, mistaken := c.Nodes[2], other.Nodes[2]
	must(t, lost.Kill())
	must(t, mistaken.Kill())
	mistaken.Argv = append(mistaken.Argv, "--data-dir", lost.DataDir)
	must(t, mistaken.Process.Start())
	awaitRefusal(t, mistaken, "belongs to another cluster")
	must(t, mistaken.Kill())
	mistaken.Argv = mistaken.Argv[:len(mistaken.Argv)-2]
	must(t, other.Restore(within(t), mistaken))
	must(t, c.Restore(within(t), lost))
	inSync(t, c, "kept", 1, 2, 3)
	must(t, c.Nodes[0].Kill())
	wantValues(t, consume(t, c, "kept", kgo.NewOffset().At(0), 2), 0, "a", "b")
}
