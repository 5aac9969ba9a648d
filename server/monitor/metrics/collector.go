package metrics

import (
	"cmp"
	"runtime"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/nodestate"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/trace"
)

// collector is a prometheus.Collector for all numbers of a Node.
type collector struct{ node Node }

// Describe implements prometheus.Collector. It describes nothing, so that the name and the meaning
// of a metric stand beside its value. The registry then checks each scrape instead.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	s := sheet{out}
	s.gauge("build_info", "1, with the version of the node.", "version", "go_version")(1, c.node.Version(), runtime.Version())
	s.gauge("ready", "1 if the node serves clients, as /readyz.")(number(c.node.Ready()))
	if c.node.DiskCondition != nil {
		condition := c.node.DiskCondition()
		if s.diskCondition(condition); condition == nodestate.Hung {
			return // the other numbers need locks whose holders may wait for the disk
		}
	}
	if c.node.Certificates != nil {
		s.certificates(c.node.Certificates())
	}
	connections := s.gauge("connections", "Open connections of clients.", "protocol")
	for protocol, n := range c.node.Connections() {
		connections(float64(n), protocol)
	}
	s.kafka(c.node.Kafka())
	s.sqs(c.node.SQS())
	if c.node.Registry != nil {
		s.registry(c.node.Registry())
	}
	if c.node.AMQP != nil {
		s.amqp(c.node.AMQP())
	}
	s.disk(c.node)
	s.replicas(c.node.Replicas())
	if c.node.Leaderless != nil {
		s.leaderless(c.node.Leaderless())
	}
	if c.node.Traces != nil {
		s.traces(c.node.Traces())
	}
	if c.node.Archive != nil {
		s.archive(c.node.Archive())
	}
	if c.node.Schedules != nil {
		s.schedules(c.node.Schedules())
	}
	omitted := s.gauge("metrics_omitted", "Groups, partitions of groups, queues or topics that this scrape left out, because there are too many or their names are too long.", "kind")
	lags := c.node.Lags()
	omitted(float64(s.groups(lags)), "groups")
	omitted(float64(s.groupPartitions(lags)), "group_partitions")
	omitted(float64(s.queues(c.node.Queues())), "queues")
}

func (s sheet) kafka(apis []handler.Traffic) {
	times := s.histogram("request_duration_seconds", "Time from the arrival of a Kafka request to its answer. Fetches may wait for records.", "api")
	received := s.counter("request_received_bytes_total", "Bytes of Kafka requests.", "api")
	sent := s.counter("request_sent_bytes_total", "Bytes of the answers to Kafka requests.", "api")
	errors := s.counter("request_errors_total", "Errors in the answers to Kafka requests. An answer has one for each partition that failed.", "api", "error")
	for _, a := range apis {
		times(a.Times, 2, a.API)
		received(float64(a.Received), a.API)
		sent(float64(a.Sent), a.API)
		for name, n := range a.Errors {
			errors(float64(n), a.API, name)
		}
	}
}

func (s sheet) amqp(messages map[string]int64, channels, consumers, blocked int) {
	events := s.counter("amqp_messages_total", "Messages of AMQP clients: published, unroutable "+
		"(returned or dropped), dormant (withheld by such a binding), refused by a queue, "+
		"delivered or acknowledged.", "event")
	for event, n := range messages {
		events(float64(n), event)
	}
	s.gauge("amqp_channels", "Open channels of AMQP clients.")(float64(channels))
	s.gauge("amqp_consumers", "Consumers of AMQP clients.")(float64(consumers))
	s.gauge("amqp_blocked_connections", "AMQP connections that wait for disk space.")(float64(blocked))
}

func (s sheet) sqs(actions []Action) {
	times := s.histogram("sqs_request_duration_seconds", "Time to answer a request of a client of Amazon SQS. ReceiveMessage may wait for messages.", "action")
	errors := s.counter("sqs_request_errors_total", "Requests of clients of Amazon SQS that were answered with an error.", "action")
	for _, a := range actions {
		times(a.Times, 2, a.Name)
		errors(float64(a.Failed), a.Name)
	}
}

func (s sheet) registry(results map[string]int64) {
	calls := s.counter("registry_calls_total",
		"Calls of the schema registry: ok, refused (also: not found), or unavailable.", "result")
	for result, n := range results {
		calls(float64(n), result)
	}
}

func (s sheet) traces(c trace.Counts) {
	spans := s.counter("trace_spans_total", "Spans for the collector of traces: sent, or dropped because it does not take them.", "result")
	spans(float64(c.Sent), "sent")
	spans(float64(c.Dropped), "dropped")
	skipped := s.counter("trace_skipped_total", "Batches of producers and answers to consumers that were not looked at for traces, because there were too many or the collector does not take spans.", "kind")
	skipped(float64(c.Batches), "batch")
	skipped(float64(c.Deliveries), "delivery")
}

func (s sheet) disk(n Node) {
	syncs := s.histogram("fsync_duration_seconds", "Time of an fsync, of a partition's segment or of the node's journal.", "file")
	syncs(n.SegmentSyncs, 1, "segment")
	syncs(n.JournalSyncs, 1, "journal")
	s.histogram("commit_duration_seconds", "Time from the proposal of an entry to its commit, in the partitions that this node leads.")(n.Commits, 1)
	d, err := n.Disk()
	if err != nil {
		return // the node logs why
	}
	s.gauge("disk_size_bytes", "Size of the file system with the data directory.")(float64(d.Size))
	s.gauge("disk_free_bytes", "Bytes that producers can still write.")(float64(d.Free))
	if d.Left > 0 {
		s.gauge("disk_full_in_seconds", "Time until producers are refused, if the disk fills up as in the last hours. Missing while it does not.")(d.Left.Seconds())
	}
}

func (s sheet) replicas(r Replicas) {
	partitions := s.gauge("partitions", "Partitions with a replica on this node.", "role")
	partitions(float64(r.Leading), "leader")
	partitions(float64(r.Following), "follower")
	s.gauge("partitions_leaderless", "Partitions of the whole cluster for which this node knows no leader.")(float64(r.Leaderless))
	s.gauge("isolated", "1 if this node has no contact with a majority of its cluster, or with the controller.")(number(r.Isolated))
	s.gauge("partitions_under_replicated", "Partitions that this node leads and that lack a replica, or have one that is behind.")(float64(r.UnderReplicated))
	s.gauge("replicas_out_of_service", "Replicas on this node that do not work, because their log is damaged or has failed.")(float64(r.OutOfService))
	s.counter("elections_total", "Elections of partitions that this node has won.")(float64(r.Elections))
	s.gauge("controller", "1 if this node leads the metadata of the cluster.")(number(r.Controller))
	s.gauge("log_size_bytes", "Bytes of the logs of all partitions on this node.")(float64(r.Bytes))
}

func (s sheet) leaderless(byTopic map[string]int) {
	partitions := s.gauge("topic_partitions_leaderless",
		"Partitions of a topic without a known leader. Its lag and its messages are then counted too low.", "topic")
	for topic, n := range byTopic {
		partitions(float64(n), topic)
	}
}

// maxGroups is how many pairs of a group and a topic a node shows, and likewise for queues.
const maxGroups = 10_000

// groups returns how many pairs of a group and a topic it left out.
func (s sheet) groups(lags []coordinator.Lag) (omitted int) {
	shown := largest(lags, maxGroups, func(l coordinator.Lag) (int64, int) { return l.Records, len(l.Group) })
	records := s.gauge("group_lag_records", "Records of a topic that a consumer group has not committed.", "group", "topic")
	for _, l := range shown {
		records(float64(l.Records), l.Group, l.Topic)
	}
	return len(lags) - len(shown)
}

// maxGroupPartitions is how many pairs of a group and a partition a node shows. Each costs a scrape a
// few microseconds.
const maxGroupPartitions = 1_000

// groupPartition is the lag of a group in a partition.
type groupPartition struct {
	of *coordinator.Lag
	coordinator.PartitionLag
}

func (p groupPartition) size() (records int64, name int) { return p.Records, len(p.of.Group) }

// groupPartitions shows the partitions in which groups are behind most. It returns how many it left out.
func (s sheet) groupPartitions(lags []coordinator.Lag) (omitted int) {
	var shown []groupPartition
	floor := int64(-1) // enough partitions have at least this lag
	for i := range lags {
		omitted += max(len(lags[i].Partitions), len(lags[i].Unread))
		if len(lags[i].Group) > maxName {
			continue
		}
		if shown = appendAbove(shown, &lags[i], floor); len(shown) > 2*maxGroupPartitions {
			shown = largest(shown, maxGroupPartitions, groupPartition.size)
			floor = shown[len(shown)-1].Records
		}
	}
	shown = largest(shown, maxGroupPartitions, groupPartition.size)
	records := s.gauge("group_partition_lag_records", "Records of a partition that a consumer group has not committed. A node shows the 1,000 largest numbers.",
		"group", "topic", "partition")
	for _, p := range shown {
		records(float64(p.Records), p.of.Group, p.of.Topic, strconv.Itoa(int(p.Partition)))
	}
	return omitted - len(shown)
}

// appendAbove appends the partitions in which a lag is above floor. It does not visit the smaller
// partitions without a commit, because groups times partitions can be many millions.
func appendAbove(all []groupPartition, lag *coordinator.Lag, floor int64) []groupPartition {
	committed := map[int32]bool{}
	for _, p := range lag.Partitions {
		if committed[p.Partition] = true; p.Records > floor {
			all = append(all, groupPartition{lag, p})
		}
	}
	for _, p := range lag.Unread {
		if p.Records <= floor {
			break
		}
		if !committed[p.Partition] {
			all = append(all, groupPartition{lag, p})
		}
	}
	return all
}

func (s sheet) queues(q Queues) (omitted int) {
	shown := largest(q.Depths, maxGroups, func(d Depth) (int64, int) { return d.Waiting, len(d.Group) })
	messages := s.gauge("queue_messages", "Messages that a share group is not done with. Those that no worker has asked for count as waiting, even if they are delayed or repeated, or the group's filter will pass them.",
		"topic", "group", "state")
	oldest := s.gauge("queue_oldest_message_timestamp_seconds", "When a share group's oldest unfinished message became due. Missing if all are delayed.",
		"topic", "group")
	held := s.gauge("queue_held_messages", "Waiting messages whose key is held back. Missing if there are none.", "topic", "group", "reason")
	full := s.gauge("queue_full_indexes", "Partitions whose index of a share group's waiting messages is at its limit. Missing if there are none.", "topic", "group")
	paused := s.gauge("queue_paused", "1 while a share group is paused. Missing otherwise.", "topic", "group")
	for _, d := range shown {
		for reason, n := range map[keylimit.Reason]int64{keylimit.ByInFlight: d.HeldByInFlight, keylimit.ByRate: d.HeldByRate, keylimit.ByOrder: d.HeldByOrder} {
			if n > 0 {
				held(float64(n), d.Topic, d.Group, string(reason))
			}
		}
		if d.Paused {
			paused(1, d.Topic, d.Group)
		}
		if d.FullIndexes > 0 {
			full(float64(d.FullIndexes), d.Topic, d.Group)
		}
		messages(float64(d.Waiting), d.Topic, d.Group, "waiting")
		messages(float64(d.InFlight), d.Topic, d.Group, "in_flight")
		messages(float64(d.Delayed), d.Topic, d.Group, "delayed")
		if d.DeadLettering > 0 {
			messages(float64(d.DeadLettering), d.Topic, d.Group, "dead_lettering")
		}
		if !d.Oldest.IsZero() {
			oldest(float64(d.Oldest.UnixMilli())/1000, d.Topic, d.Group)
		}
	}
	letters := s.gauge("dead_letters", "Messages in a dead-letter topic.", "topic")
	for topic, n := range q.DeadLetters {
		letters(float64(n), topic)
	}
	misplaced := s.gauge("queue_misplaced_messages",
		"Messages that a producer sent to the wrong partition. Missing a day after the last one.", "topic")
	for topic, n := range q.Misplaced {
		misplaced(float64(n), topic)
	}
	return len(q.Depths) - len(shown)
}

// maxName is the length of the longest name of a group that is shown, in bytes.
const maxName = 249

// largest returns the elements with the largest sizes, without those whose names are too long.
func largest[T any](all []T, most int, of func(T) (size int64, name int)) []T {
	shown := slices.DeleteFunc(slices.Clone(all), func(t T) bool { _, name := of(t); return name > maxName })
	if len(shown) <= most {
		return shown
	}
	slices.SortFunc(shown, func(a, b T) int {
		sizeA, _ := of(a)
		sizeB, _ := of(b)
		return cmp.Compare(sizeB, sizeA)
	})
	return shown[:most]
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
