package status

import (
	"context"
	"net/http"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/monitor/metrics"
	"balsa/server/monitor/observe"
)

// Metrics returns the handler that answers Prometheus.
func (n *Node) Metrics() http.Handler {
	m := metrics.Node{
		Version:      n.config.Version,
		Ready:        n.servesClients,
		Connections:  n.connections,
		Kafka:        n.config.Requests.Traffic,
		SQS:          n.sqsTraffic,
		SegmentSyncs: n.config.Syncer.Times(),
		JournalSyncs: n.config.Journal.SyncTimes(),
		Commits:      n.config.Host.CommitTimes(),
		Disk:         n.diskState,
		Replicas:     n.replicaCounts,
		Leaderless:   n.leaderless,
		Lags:         n.lags,
		Queues:       n.queueDepths,
		Schedules:    n.scheduleCounts,
		Certificates: n.certificates,

		DiskCondition: n.diskCondition,
	}
	if n.config.Settings.AMQPListen != "" {
		m.AMQP = n.amqpCounts
	}
	if n.config.Registry != nil {
		m.Registry = n.config.RegistryCalls
	}
	if n.config.Tracer != nil {
		m.Traces = n.config.Tracer.Counts
	}
	if n.config.Archive != nil {
		m.Archive = n.archiveCounts
	}
	return metrics.New(m, n.config.Logger)
}

func (n *Node) archiveCounts() metrics.Archive {
	a := n.config.Archive.Status()
	return metrics.Archive{
		Requests: a.Requests, Problems: a.Problems, Segments: a.Segments, Bytes: a.Bytes, PendingBytes: a.PendingBytes,
		CacheBytes: a.CacheBytes, Backup: a.Backup, BackupLag: a.BackupLag, BackupWaiting: a.BackupWaiting,
		Fenced: a.Lease.Copy != "", BackupConfirmed: !a.BackupUnconfirmed, BackupLost: a.Audit.Lost,
	}
}

func (n *Node) connections() map[string]int {
	open := map[string]int{"kafka": n.config.Kafka.Connections()}
	if n.config.SQS != nil {
		open["sqs"] = n.config.SQS.Connections()
	}
	if n.config.Registry != nil {
		open["registry"] = n.config.Registry.Connections()
	}
	if n.config.Settings.AMQPListen != "" { // one listener has the connections of both protocols
		open["amqp"] = len(n.config.AMQP.Connections())
		open["kafka"] = max(open["kafka"]-open["amqp"], 0)
	}
	return open
}

// amqpCounts implements metrics.Node.AMQP.
func (n *Node) amqpCounts() (messages map[string]int64, channels, consumers, blocked int) {
	for _, c := range n.config.AMQP.Connections() {
		if channels, consumers = channels+c.Channels, consumers+len(c.Consumers); c.Blocked {
			blocked++
		}
	}
	stats := n.config.AMQP.Stats()
	return map[string]int64{
		"published": stats.Published, "unroutable": stats.Unroutable, "refused": stats.Refused,
		"dormant":   n.config.Owners.Withheld(),
		"delivered": stats.Delivered, "acknowledged": stats.Acknowledged,
	}, channels, consumers, blocked
}

func (n *Node) sqsTraffic() []metrics.Action {
	if n.config.SQS == nil {
		return nil
	}
	var all []metrics.Action
	for _, t := range n.config.SQSHandler.Traffic() {
		all = append(all, metrics.Action{Name: t.Action, Times: t.Times, Failed: t.Failed})
	}
	return all
}

func (n *Node) diskState() (metrics.Disk, error) {
	size, free, err := n.config.Disk.ForClients()
	left, _ := n.config.Disk.TimeLeft()
	return metrics.Disk{Size: size, Free: free, Left: left}, err
}

// scrapeTimeout is how long a scrape waits for other nodes.
const scrapeTimeout = time.Second

// lags returns the lags of the groups that this node coordinates.
func (n *Node) lags() []coordinator.Lag {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	return n.config.Coordinator.Lags(n.config.Extents.All(ctx))
}

func (n *Node) replicaCounts() metrics.Replicas {
	image := n.image()
	r := metrics.Replicas{
		Controller: n.config.Leaders.Controller() == n.id, OutOfService: len(n.config.Replicas.OutOfService()),
		Elections: n.config.Leaders.Elected(), Isolated: n.config.Nodes.Isolated(),
	}
	for _, count := range n.leaderless() {
		r.Leaderless += count
	}
	for p := range observe.All(n.config.Replicas) {
		r.Bytes += p.Size()
		if !p.Leads() {
			r.Following++
			continue
		}
		r.Leading++
		if n.lacksReplica(image, p) {
			r.UnderReplicated++
		}
	}
	return r
}

// leaderless counts the partitions without a leader, by topic.
func (n *Node) leaderless() map[string]int {
	byTopic, image := map[string]int{}, n.image()
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if !n.config.Leaders.HasLeader(raft.GroupID{Topic: t.ID, Partition: int32(p)}) && !isExclusive(image, t) {
				byTopic[t.Name]++
			}
		}
	}
	return byTopic
}

// lacksReplica says whether a replica of a partition that this node leads does not work, or is
// behind.
func (n *Node) lacksReplica(image *metadata.Image, p observe.Partition) bool {
	assigned, _ := image.Partition(p.ID.Topic, p.ID.Partition)
	return slices.ContainsFunc(assigned.Replicas, func(node raft.NodeID) bool {
		return node != n.id && !n.config.Leaders.InSync(node, p.ID.Topic, p.ID.Partition)
	})
}

func (n *Node) scheduleCounts() metrics.Schedules {
	stats := n.config.Scheduler.Stats()
	counts := metrics.Schedules{Sent: stats.Sent, Skipped: stats.Skipped, Overlaps: stats.Overlaps, Failures: stats.Failures}
	for _, next := range stats.Next {
		counts.Next = append(counts.Next, metrics.NextTick(next))
	}
	return counts
}
