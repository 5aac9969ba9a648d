package operator

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// Disk is a log directory of a node.
type Disk struct {
	Dir         string
	Total, Free int64 // bytes; the node does not tell them unless Total is positive
	Failed      bool
}

// DiskOf converts a log directory of a response.
func DiskOf(dir *kmsg.DescribeLogDirsResponseDir) Disk {
	return Disk{dir.Dir, dir.TotalBytes, dir.UsableBytes, dir.ErrorCode != 0}
}

// Full says whether the disk takes no more records.
func (d Disk) Full() bool { return d.Total > 0 && d.Free == 0 }

// problem returns the reason why the disk takes no records, with the remedy. It is empty if the
// disk takes records.
func (d Disk) problem() string {
	switch {
	case d.Failed:
		return "has failed (" + d.Dir + "): producing there is refused; replace it"
	case d.Full():
		return "is full (" + d.Dir + "): producing there is refused; " + queueing.FullDiskRemedy
	}
	return ""
}

// probe asks all nodes at once whether they serve, what they lead and whether their disks take
// records, and for the state of the archive.
func (c *Cluster) probe(ctx context.Context, h *Health) {
	reports := make([]*protocol.Health, len(h.Nodes))
	views := make([]*kmsg.MetadataResponse, len(h.Nodes))
	var wait sync.WaitGroup
	for i := range h.Nodes {
		n := &h.Nodes[i]
		if n.Down() {
			continue
		}
		wait.Go(func() {
			view, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Broker(n.ID))
			switch {
			case err != nil:
				n.State = stateDown + c.probeFailure(err)
			case kafkaerr.IsUnconfirmed(&view.UnknownTags) && !h.Isolated:
				n.State = stateDown + noController
			default:
				if n.State, views[i] = stateUp, view; !h.Refused { // a refusal would be a line in the audit log
					n.Report = c.probeDisk(ctx, n)
					reports[i] = n.Report
				}
			}
		})
	}
	wait.Wait()
	h.checkLeaders(views)
	h.CountHidden(reports)
	h.setArchive(reports)
	for _, r := range reports {
		if r != nil && r.ClockAhead != 0 {
			h.failAndAdvise(faultf(nodestate.ClockRemedy, "%s", nodestate.ClockProblem(r.Node, r.ClockAhead)))
		}
	}
}

// ledPartition is a partition for which the metadata names a leader.
type ledPartition struct {
	topic string
	*kmsg.MetadataResponseTopicPartition
}

// checkLeaders counts a partition as leaderless if its leader says that it has none. The other nodes
// name a leader that has stepped down until it has a successor. views are in the order of h.Nodes.
func (h *Health) checkLeaders(views []*kmsg.MetadataResponse) {
	type claim struct {
		node int32
		Partition
	}
	disowned := map[claim]bool{}
	for i, view := range views {
		for _, t := range orEmpty(view).Topics {
			for _, p := range t.Partitions {
				if p.Leader < 0 {
					disowned[claim{h.Nodes[i].ID, Partition{text(t.Topic), p.Partition}}] = true
				}
			}
		}
	}
	troubled := map[Partition]int{} // indexes in h.Troubled
	for i, t := range h.Troubled {
		troubled[Partition{t.Topic, t.Partition}] = i
	}
	for _, p := range h.led {
		name := Partition{p.topic, p.Partition}
		if !disowned[claim{p.Leader, name}] {
			continue
		}
		found := Troubled{p.topic, p.Partition, "leaderless", -1, p.Replicas, p.ISR}
		if h.Leaderless++; found.Internal() {
			h.Internal.Leaderless++
		}
		if i, ok := troubled[name]; ok {
			h.Troubled[i] = found
		} else {
			h.Troubled = append(h.Troubled, found)
		}
	}
}

// onlyBrokers returns a request for the metadata without any topic.
func onlyBrokers() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req
}

// probeFailure returns the reason why a node did not answer. franz-go refuses a request to a broker
// that is not in the metadata it read last. Such a broker was there when the probe began, so the
// cluster has stopped hearing its heartbeats since.
func (c *Cluster) probeFailure(err error) string {
	switch {
	case err.Error() == "unknown broker": // franz-go does not export this error
		return noHeartbeats
	case c.Reason == nil:
		return err.Error()
	}
	return c.Reason(err)
}

// probeDisk asks a node for its log directories. Of several it keeps one that has a problem. It
// returns the node's report about itself, which comes in the same answer, or nil.
func (c *Cluster) probeDisk(ctx context.Context, n *Node) *protocol.Health {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(tagged.WantHealth, nil)
	resp, _ := req.RequestWith(ctx, c.Broker(n.ID)) // a node that does not answer tells nothing
	dirs := orEmpty(resp).Dirs
	for i := range dirs {
		if disk := DiskOf(&dirs[i]); i == 0 || disk.problem() != "" {
			n.Disk = disk
		}
	}
	if cordoned(dirs) {
		n.State = stateCordoned
	}
	return protocol.HealthTag(&orEmpty(resp).UnknownTags)
}

// logDirs returns the log directories of a node with the sizes of some replicas, or of all for nil.
// A node that does not answer has none.
func (c *Cluster) logDirs(ctx context.Context, node int32, topics []kmsg.DescribeLogDirsRequestTopic) []kmsg.DescribeLogDirsResponseDir {
	resp, _ := (&kmsg.DescribeLogDirsRequest{Topics: topics}).RequestWith(ctx, c.Broker(node))
	return orEmpty(resp).Dirs
}

// cordoned says whether a node with these log directories gets no new replicas.
func cordoned(dirs []kmsg.DescribeLogDirsResponseDir) bool {
	return len(dirs) > 0 && !slices.ContainsFunc(dirs, func(dir kmsg.DescribeLogDirsResponseDir) bool { return !dir.IsCordoned })
}

// countUnwritable counts the partitions with fewer replicas in sync than min.insync.replicas.
func (c *Cluster) countUnwritable(ctx context.Context, h *Health) {
	const config = "min.insync.replicas"
	var topics []string
	for _, p := range h.Troubled {
		if p.Leader >= 0 && !p.Internal() {
			topics = append(topics, p.Topic)
		}
	}
	if topics = slices.Compact(topics); len(topics) == 0 || h.Isolated {
		return
	}
	resp, _ := describeConfigs(topics, config).RequestWith(ctx, c.Client) // unknown limits count nothing
	least := map[string]int{}
	for _, topic := range orEmpty(resp).Resources {
		for _, found := range topic.Configs {
			if found.Name == config {
				least[topic.ResourceName], _ = strconv.Atoi(text(found.Value))
			}
		}
	}
	for _, p := range h.Troubled {
		if p.Leader >= 0 && len(p.ISR) < min(least[p.Topic], len(p.Replicas)) {
			h.Unwritable++
		}
	}
}
