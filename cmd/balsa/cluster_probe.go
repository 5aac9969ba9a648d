package main

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/dial"
)

// States of a node. A node that does not serve has stateDown, with the reason behind it.
const (
	stateUp       = "up"
	stateCordoned = "up, cordoned" // serves, but gets no new replicas
	stateDown     = "down: "
)

// noHeartbeats is the reason of a node that the cluster has given up.
const noHeartbeats = "no heartbeats"

// diskProblem is the reason why a node's disk takes no records, with the remedy. It is empty if the
// disk takes records.
type diskProblem string

func diskFull(dir string) diskProblem {
	return diskProblem("is full (" + dir + "): producing there is refused; delete topics, shorten their retention, or add space")
}

func diskFailed(dir string) diskProblem {
	return diskProblem("has failed (" + dir + "): producing there is refused; replace it")
}

// addFenced adds registered nodes that are down. Metadata responses leave them out.
func addFenced(ctx context.Context, source requester, nodes map[int32]*nodeStatus) {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers = true
	resp, err := request.RequestWith(ctx, source)
	if err != nil {
		return // an older broker cannot list them
	}
	for _, broker := range resp.Brokers {
		if nodes[broker.NodeID] == nil {
			nodes[broker.NodeID] = &nodeStatus{
				ID: broker.NodeID, Address: net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))),
				State: stateDown + noHeartbeats,
			}
		}
	}
}

// probe asks all nodes at once whether they serve and whether their disks take records.
func probe(ctx context.Context, client *kgo.Client, nodes map[int32]*nodeStatus) {
	var wait sync.WaitGroup
	for _, node := range nodes {
		if node.State != "" {
			continue
		}
		wait.Go(func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{}
			if _, err := client.Broker(int(node.ID)).Request(ctx, request); err != nil {
				node.State = stateDown + probeFailure(err)
				return
			}
			node.State = stateUp
			var cordoned bool
			if cordoned, node.disk = probeDisk(ctx, client, node.ID); cordoned {
				node.State = stateCordoned
			}
		})
	}
	wait.Wait()
}

// probeFailure returns the reason why a node did not answer. The client refuses a request to a
// broker that is not in the metadata it read last. Such a broker was there when the command began,
// so the cluster has stopped hearing its heartbeats since.
func probeFailure(err error) string {
	if err.Error() == "unknown broker" { // an error of kgo, which does not export it
		return noHeartbeats
	}
	return dial.Reason(err)
}

// probeDisk asks a node for its log directories. If the node does not answer, it reports no
// problem.
func probeDisk(ctx context.Context, client *kgo.Client, id int32) (cordoned bool, problem diskProblem) {
	request := kmsg.NewPtrDescribeLogDirsRequest()
	request.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	resp, err := request.RequestWith(ctx, client.Broker(int(id)))
	if err != nil {
		return false, ""
	}
	cordoned = len(resp.Dirs) > 0
	for _, dir := range resp.Dirs {
		cordoned = cordoned && dir.IsCordoned
		switch {
		case dir.ErrorCode != 0:
			problem = diskFailed(dir.Dir)
		case dir.UsableBytes == 0 && dir.TotalBytes > 0: // unknown is -1
			problem = diskFull(dir.Dir)
		}
	}
	return cordoned, problem
}

// countUnwritable counts the partitions with fewer replicas in sync than min.insync.replicas.
func (s *clusterStatus) countUnwritable(ctx context.Context, admin *kadm.Client) {
	var topics []string
	for _, p := range s.Troubled {
		if p.Leader >= 0 && !slices.Contains(internalTopics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	if topics = slices.Compact(topics); len(topics) == 0 { // an empty list would ask for all topics
		return
	}
	configs, err := admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return
	}
	least := map[string]int{}
	for _, topic := range configs {
		for _, config := range topic.Configs {
			if config.Key == "min.insync.replicas" && config.Value != nil {
				least[topic.Name], _ = strconv.Atoi(*config.Value)
			}
		}
	}
	for _, p := range s.Troubled {
		if p.Leader >= 0 && len(p.ISR) < min(least[p.Topic], len(p.Replicas)) {
			s.Unwritable++
		}
	}
}
