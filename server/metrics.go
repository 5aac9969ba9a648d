package server

import (
	"context"
	"net/http"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/coordinator"
	"balsa/server/internal/observe"
	"balsa/server/metrics"
)

// metrics returns the handler that answers Prometheus.
func (s *Server) metrics() http.Handler {
	n := metrics.Node{
		Version:      func() string { return s.Version },
		Ready:        s.servesClients,
		Connections:  s.connections,
		Kafka:        s.frontEnds.requests.Traffic,
		SQS:          s.sqsTraffic,
		SegmentSyncs: s.storage.syncer.Times(),
		JournalSyncs: s.storage.journal.SyncTimes(),
		Commits:      s.host.CommitTimes(),
		Disk:         s.diskState,
		Replicas:     s.replicaCounts,
		Leaderless:   s.leaderless,
		Lags:         s.lags,
		Queues:       s.queueDepths,
		Schedules:    s.scheduleCounts,
		Certificates: s.certificates,

		DiskCondition: s.diskCondition,
	}
	if s.config.AMQPListen != "" {
		n.AMQP = s.amqpCounts
	}
	if s.tracer != nil {
		n.Traces = s.tracer.Counts
	}
	if s.archive != nil {
		n.Archive = s.archiveCounts
	}
	return metrics.New(n, s.logger)
}

func (s *Server) archiveCounts() metrics.Archive {
	a := s.archive.Status()
	return metrics.Archive{
		Requests: a.Requests, Problems: a.Problems, Segments: a.Segments, Bytes: a.Bytes, PendingBytes: a.PendingBytes,
		CacheBytes: a.CacheBytes, Backup: a.Backup, BackupLag: a.BackupLag, BackupWaiting: a.BackupWaiting,
		Fenced: a.Lease.Copy != "", BackupConfirmed: !a.BackupUnconfirmed, BackupLost: a.Audit.Lost,
	}
}

func (s *Server) connections() map[string]int {
	open := map[string]int{"kafka": s.frontEnds.kafka.Connections()}
	if s.frontEnds.sqs != nil {
		open["sqs"] = s.frontEnds.sqs.Connections()
	}
	if s.config.AMQPListen != "" { // one listener has the connections of both protocols
		open["amqp"] = len(s.frontEnds.amqp.Connections())
		open["kafka"] = max(open["kafka"]-open["amqp"], 0)
	}
	return open
}

// amqpCounts implements metrics.Node.AMQP.
func (s *Server) amqpCounts() (messages map[string]int64, channels, consumers, blocked int) {
	for _, c := range s.frontEnds.amqp.Connections() {
		if channels, consumers = channels+c.Channels, consumers+len(c.Consumers); c.Blocked {
			blocked++
		}
	}
	n := s.frontEnds.amqp.Stats()
	return map[string]int64{
		"published": n.Published, "unroutable": n.Unroutable, "refused": n.Refused,
		"dormant":   s.guard.owners.Withheld(),
		"delivered": n.Delivered, "acknowledged": n.Acknowledged,
	}, channels, consumers, blocked
}

func (s *Server) sqsTraffic() []metrics.Action {
	if s.frontEnds.sqs == nil {
		return nil
	}
	var all []metrics.Action
	for _, t := range s.frontEnds.sqsHandler.Traffic() {
		all = append(all, metrics.Action{Name: t.Action, Times: t.Times, Failed: t.Failed})
	}
	return all
}

func (s *Server) diskState() (metrics.Disk, error) {
	size, free, err := s.storage.disk.ForClients()
	left, _ := s.storage.disk.TimeLeft()
	return metrics.Disk{Size: size, Free: free, Left: left}, err
}

// scrapeTimeout is how long a scrape waits for other nodes.
const scrapeTimeout = time.Second

// lags returns the lags of the groups that this node coordinates.
func (s *Server) lags() []coordinator.Lag {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	return s.coordinator.Lags(s.remote.Extents.All(ctx))
}

func (s *Server) replicaCounts() metrics.Replicas {
	image := s.Image()
	r := metrics.Replicas{
		Controller: s.Controller() == s.node, OutOfService: len(s.manager.OutOfService()), Elections: s.leaders.Elected(),
		Isolated: s.nodes.Isolated(),
	}
	for _, n := range s.leaderless() {
		r.Leaderless += n
	}
	for p := range observe.All(s.manager) {
		r.Bytes += p.Size()
		if !p.Leads() {
			r.Following++
			continue
		}
		r.Leading++
		if s.lacksReplica(image, p) {
			r.UnderReplicated++
		}
	}
	return r
}

// leaderless counts the partitions without a leader, by topic.
func (s *Server) leaderless() map[string]int {
	byTopic, image := map[string]int{}, s.Image()
	for _, t := range image.Topics {
		for n := range t.Partitions {
			if !s.leaders.HasLeader(raft.GroupID{Topic: t.ID, Partition: int32(n)}) && !isExclusive(image, t) {
				byTopic[t.Name]++
			}
		}
	}
	return byTopic
}

// lacksReplica says whether a replica of a partition that this node leads does not work, or is
// behind.
func (s *Server) lacksReplica(image *cluster.Image, p observe.Partition) bool {
	assigned, _ := image.Partition(p.ID.Topic, p.ID.Partition)
	return slices.ContainsFunc(assigned.Replicas, func(n raft.NodeID) bool {
		return n != s.node && !s.InSync(n, p.ID.Topic, p.ID.Partition)
	})
}
