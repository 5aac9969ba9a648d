// Package tagged lists all tagged fields (KIP-482) that balsa adds to Kafka's messages. Clients and
// brokers that do not know a field skip it. The numbers are far above those that Kafka assigns, and
// never change.
package tagged

// The comment after a number names the places that carry the field: a message of package kmsg, or
// the elements of a list at any depth in it. Each place has its own numbers. A test reads these
// comments, and fails if two fields have the same number in one place.
const (
	// Visibility is how long acquired records are locked, in place of the group's
	// share.record.lock.duration.ms: int32, in ms.
	Visibility = 10000 // ShareFetchRequest
	// KeyRecords is how many records of one key the response may have if the group is ordered by key:
	// int64. Without it, it has one.
	KeyRecords = 10001 // ShareFetchRequest
	// WantOverLimit asks for POLICY_VIOLATION from a partition whose records wait because 120,000 or
	// more are in flight. It has no value.
	WantOverLimit = 10002 // ShareFetchRequest

	// RenewLock is how long renewed records are locked from now on: int32, in ms.
	RenewLock = 10000 // ShareAcknowledgeRequest
	// ReleaseDelay is how long released records are not delivered: int32, in ms.
	ReleaseDelay = 10001 // ShareAcknowledgeRequest
	// Return means that no application saw the released records, so this delivery does not count. It
	// has no value.
	Return = 10002 // ShareAcknowledgeRequest
	// Cancel cancels records that wait for their delivery, in place of acknowledging records that the
	// member holds. Each partition names one offset. It has no value.
	Cancel = 10003 // ShareAcknowledgeRequest
	// WorkerError says why records are released or rejected, as text. Their dead letters get its
	// first 1,000 bytes.
	WorkerError = 10004 // ShareAcknowledgeRequest
	// Purge, in a ShareAcknowledge request, discards all waiting records of the named partitions. It
	// has no value. In each partition of the response it is their
	// number: int64.
	Purge = 10005 // ShareAcknowledgeRequest, ShareAcknowledgeResponse.Partitions
	// CancelRunning is Cancel, and also ends the retries of a record in flight. Promote ends the delay of
	// a record instead. They have no value.
	CancelRunning = 10006 // ShareAcknowledgeRequest
	Promote       = 10007 // ShareAcknowledgeRequest
	// KeepReceipt means that released records can still be accepted until their next delivery. It has
	// no value.
	KeepReceipt = 10008 // ShareAcknowledgeRequest
	// Delivery is the delivery count with which the member received the records: int16. The broker
	// refuses the batch if one of them was delivered again since.
	Delivery = 10000 // ShareFetchRequest.AcknowledgementBatches, ShareAcknowledgeRequest.AcknowledgementBatches

	// FirstDelivery is when the records were first delivered, in ms since 1970: int64. Only later
	// deliveries have it.
	FirstDelivery = 10000 // ShareFetchResponse.AcquiredRecords

	// StateEpoch, in a partition of a ShareFetch response with records, is a number that changes when
	// the group's offsets are reset: int64. Only detached members get it. A partition of a request
	// may repeat it, and then gets FENCED_STATE_EPOCH in place of records that a reset has brought
	// back.
	StateEpoch = 10000 // ShareFetchRequest.Partitions, ShareFetchResponse.Partitions
	// Unsent lists records that may be locked for the member although the response lacks them.
	// protocol.UnsentTag decodes them. Only detached members get it.
	Unsent = 10001 // ShareFetchResponse.Partitions
	// MaxPriority is the highest priority if the records have numeric ones: int64. Only detached
	// members get it.
	MaxPriority = 10002 // ShareFetchResponse.Partitions

	// These are counts of records: acquired, delayed, and waiting for their dead letter to be
	// written. Each is an int64.
	InFlight      = 10000 // DescribeShareGroupOffsetsResponse.Partitions
	Delayed       = 10001 // DescribeShareGroupOffsetsResponse.Partitions
	DeadLettering = 10002 // DescribeShareGroupOffsetsResponse.Partitions
	// Decided lists the records after the start offset that will not be delivered any more, as
	// protocol.SetRangesTag encodes them. If there are many ranges, it has only the first of them.
	// The response has it if the group in the request has WantDecided, which has no value.
	Decided     = 10003 // DescribeShareGroupOffsetsResponse.Partitions
	WantDecided = 10000 // DescribeShareGroupOffsetsRequest.Groups
	// Report says why records wait, as JSON. It names keys only if the client may read the topic.
	// The response has it if the group in the request has
	// WantReport, which has no value.
	Report     = 10004 // DescribeShareGroupOffsetsResponse.Partitions
	WantReport = 10001 // DescribeShareGroupOffsetsRequest.Groups

	// Filtered means that the group has a filter policy for this topic. It has no value.
	Filtered = 10000 // DescribeShareGroupOffsetsResponse.Topics
	// Paused means that the group is paused in this topic. It has no value.
	Paused = 10001 // DescribeShareGroupOffsetsResponse.Topics

	// DeadLetterTopic is the name of the group's dead-letter topic. The response has it if the client
	// may describe that topic.
	DeadLetterTopic = 10004 // DescribeShareGroupOffsetsResponse.Groups
	// ExchangeTargets likewise has the queues behind the group's dead-letter exchange, between spaces.
	ExchangeTargets = 10005 // DescribeShareGroupOffsetsResponse.Groups

	// States has the states of records for a share group, as JSON. The response has it if the request
	// names one partition and has WantStates, whose value names the group and the first offset, as
	// JSON. The client must be allowed to read the topic and to describe the group.
	States     = 10000 // ListOffsetsResponse.Partitions
	WantStates = 10000 // ListOffsetsRequest
	// LastTick is the last tick of a schedule in ms since 1970, or 0: int64. WantLastTick asks for it
	// with the producer id of the schedule: int64.
	LastTick     = 10001 // ListOffsetsResponse.Partitions
	WantLastTick = 10001 // ListOffsetsRequest

	// IsQueue is 1 for a queue and 0 for another topic: int64. So a client needs no right to see
	// configs to find a queue. The response has it if the request has WantIsQueue, which has no
	// value.
	IsQueue     = 10005 // MetadataResponse.Topics
	WantIsQueue = 10005 // MetadataRequest
	// Gather means that the messages without a key and an id belong into partition 0, because the
	// queue limits them or compares their content. GatherAll means that those with an id do, too: see
	// queueing.Placement. They have no value.
	Gather    = 10012 // MetadataResponse.Topics
	GatherAll = 10013 // MetadataResponse.Topics
	// Sources has no value in a request, and asks for the queueing.Sources of the topics. Each topic
	// of the response then has them: as JSON, or empty if there are none.
	Sources = 10030 // MetadataRequest, MetadataResponse.Topics
	// Unconfirmed means that the node cannot confirm its metadata. Its value is the reason as text, or
	// empty if the node is isolated.
	Unconfirmed = 10021 // MetadataResponse, ApiVersionsResponse

	// AccessKey asks for an access key: a token that is valid until it is deleted, and whose secret
	// only the answer to this request has. It has no value. A positive MaxLifetimeMs gives the key an
	// end, which the answer has as ExpiryTimestampMs.
	AccessKey = 10000 // CreateDelegationTokenRequest
	// Reason names the limit at which the request was refused, as text. Kafka's response has no
	// message.
	Reason = 10000 // CreateDelegationTokenResponse

	// Repeated lists the records that were not stored because they repeat earlier ones, as
	// protocol.SetRepeatedTag encodes them. The response has it if there are any, and if the
	// partition in the request has WantRepeated, which has no value.
	Repeated     = 10000 // ProduceResponse.Partitions
	WantRepeated = 10000 // ProduceRequest.Partitions
	// LeaveRefused asks for queueing.LeaveRefused. It has no value.
	LeaveRefused = 10001 // ProduceRequest.Partitions

	// ReasonCode is the kafkaerr.Reason of a partition's error: one byte. The response has it if that
	// error code can have a reason.
	ReasonCode = 10090 // ProduceResponse.Partitions, ShareAcknowledgeResponse.Partitions

	// SQSPort is the port at which the broker that answers serves clients of Amazon SQS: int64. The
	// response has it if there is one, and if the request has WantSQSPort, which has no value.
	SQSPort     = 10020 // DescribeClusterResponse
	WantSQSPort = 10020 // DescribeClusterRequest
	// Activity is a queueing.ActivityRequest, and in the response a queueing.ActivityResponse.
	Activity = 10040 // DescribeClusterRequest, DescribeClusterResponse
	// Topology reads the AMQP topology. The response has routing.Entries, with policies only if the
	// request has a value. See also routing.DescribeQueues.
	Topology = 10050 // DescribeClusterRequest, DescribeClusterResponse
	// Traffic reads the counts of AMQP's exchanges. It has no value in a request, and routing.Traffic in
	// the response.
	Traffic = 10051 // DescribeClusterRequest, DescribeClusterResponse
	// Exchange narrows Topology and Owned to the entries about one exchange. It is a routing.AskedExchange.
	Exchange = 10052 // DescribeClusterRequest
	// Owned is an owned.Query, and in the response owned.Things. Only brokers that enforce ACLs answer.
	Owned = 10070 // DescribeClusterRequest, DescribeClusterResponse
	// OnlyBindings narrows Owned to the bindings to the query's topic. It has no value.
	OnlyBindings = 10071 // DescribeClusterRequest
	// UnlessNeeded refuses to deny a right that an owner needs for a group, a schedule or a binding. It has
	// no value.
	UnlessNeeded = 10070 // CreateACLsRequest
	// EvenIfNeeded revokes a right even if an owner needs it. It has no value.
	EvenIfNeeded = 10071 // CreateACLsRequest, DeleteACLsRequest
	// Registry is a registering.Call, and in the response a registering.Answer. If there is no registry,
	// the response lacks the tag.
	Registry = 10110 // DescribeClusterRequest, DescribeClusterResponse
	// HasRegistry has no value. The response has it if the request does, and there is a registry. A node
	// answers ApiVersions even without a majority.
	HasRegistry = 10111 // ApiVersionsRequest, ApiVersionsResponse
	// NodeState has no value in a request. The brokers of the response then have a nodestate.State as
	// JSON, unless it is empty.
	NodeState = 10060 // DescribeClusterRequest, DescribeClusterResponse.Brokers

	// Health is the state of the broker that answers: a protocol.Health as JSON. The response has it
	// if the request has WantHealth, which has no value.
	Health     = 10000 // DescribeLogDirsResponse
	WantHealth = 10000 // DescribeLogDirsRequest

	// TotalSize, in a partition of a DescribeLogDirs response, is the size of the replica with the
	// records that only the archive has: int64. The response has it if the request has this tag,
	// without a value.
	TotalSize = 10030 // DescribeLogDirsRequest, DescribeLogDirsResponse.Partitions

	// OwnerProblems lists the problems of the groups that the broker coordinates: a list of
	// protocol.OwnerProblem as JSON. Only brokers that enforce ACLs know owners. The response has it
	// if the request has WantOwnerProblems, which has no value.
	OwnerProblems     = 10020 // DescribeLogDirsResponse
	WantOwnerProblems = 10020 // DescribeLogDirsRequest
	// ScheduleProblems comes with OwnerProblems, and has each protocol.ScheduleProblem of the whole
	// cluster as JSON.
	ScheduleProblems = 10021 // DescribeLogDirsResponse

	// Adopt, in a group of an IncrementalAlterConfigs request, is the name of a topic. The caller
	// becomes the owner of the group's hold on that topic, and of its dead-letter topic. Then the
	// group in the response has Adopted, which has no value.
	Adopt   = 10020 // IncrementalAlterConfigsRequest.Resources
	Adopted = 10020 // IncrementalAlterConfigsResponse.Resources
	// Expected maps configs to the values that they must have before the change, as JSON. An empty value
	// means not set. If one differs, the resource gets INVALID_UPDATE_VERSION.
	Expected = 10030 // IncrementalAlterConfigsRequest.Resources
	// OwnerEdit is an owner.Edit that a broker sends to the controller. Brokers remove it from the
	// requests of clients.
	OwnerEdit = 10100 // AlterConfigsRequest.Resources, IncrementalAlterConfigsRequest.Resources
	// Routing changes the AMQP topology. It has routing.Operations, and in the response
	// routing.Results.
	Routing = 10050 // IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse

	// Readers narrows a list to the share groups that read some topics. It has their names, separated by
	// spaces.
	Readers = 10000 // ListGroupsRequest

	// Groups is a queueing.DeletedGroups as JSON. Their configs are removed together with the topic. If
	// the caller may not do that, no topic of the request is deleted.
	Groups = 10000 // DeleteTopicsRequest.Topics

	// SubscribeOnly asks for start offsets in the one topic of a first heartbeat, and for no membership.
	// The response has it if the group has them in all partitions. A coordinator may ignore it, and
	// then answers with a member epoch. It has no value.
	SubscribeOnly = 10080 // ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse

	// ForeignTopic, in a group of a DescribeConfigs response, means that the group's dead-letter
	// topic may belong to somebody else. It has no value.
	ForeignTopic = 10020 // DescribeConfigsResponse.Resources
	// Origins, for the topic or group of a queue that AMQP has declared, has the queueing.SettingOrigin of its
	// settings, as JSON by config.
	Origins = 10021 // DescribeConfigsResponse.Resources

	// ByRegistry says that the schema registry asks for its own topic. It has no value.
	ByRegistry = 10110 // CreateTopicsRequest.Topics
	// Settings are the metadata.Settings that a node declares.
	Settings = 10110 // BrokerRegistrationRequest
	// DefaultReplicas has no value in a request. In the response it is the default replication factor, for
	// each topic that follows it: int64.
	DefaultReplicas = 10110 // MetadataRequest, MetadataResponse.Topics

	// Mirror has no value in a request. Each topic of a Metadata response that was created as a mirror
	// then has a mirroring.Topic as JSON. Only with it does CreatePartitions add partitions to a mirror.
	Mirror = 10100 // MetadataRequest, MetadataResponse.Topics, CreatePartitionsRequest
	// MirrorWrite is a mirroring.Write.
	MirrorWrite = 10101 // ProduceRequest.Partitions
	// MirrorState has no value in a request. Each partition of the response then has a mirroring.State,
	// if its topic was created as a mirror.
	MirrorState = 10102 // ListOffsetsRequest, ListOffsetsResponse.Partitions
)
