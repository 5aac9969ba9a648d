package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/server/access"
	"balsa/server/cluster"
	"balsa/server/group"
)

// api is one row of the table of served APIs.
type api struct {
	key      kmsg.Key
	min, max int16 // as announced by ApiVersions
	// needs checks the caller's rights, and removes the elements of the request that the caller has
	// no permission for.
	needs access.Guard
	// Exactly one of start and answer is set. start begins a request on the connection's reading
	// goroutine, in the order of arrival. answer does all the work on the answering goroutine.
	start  func(b *Broker, r *Request) started
	answer answerer
}

// answerer answers a request.
type answerer func(b *Broker, ctx context.Context, r *Request) Reply

// started is a request that has begun.
type started interface {
	// finish returns the answer. It is called on the answering goroutine of the connection, in the
	// order of arrival, and may block. When ctx ends it gives up.
	finish(ctx context.Context) Reply
	// settled says whether the outcome is known, so that finish does not block. Before that, the
	// request's buffer must not be reused.
	settled() bool
}

// apis returns all APIs that are served and announced, with the versions of Kafka 4.3. A range has
// no gaps, because some clients look only at the highest version.
//
// Produce is announced from version 0, although versions 0 to 2 are refused: librdkafka before 2.8
// disables compression if version 0 is missing (KAFKA-18659).
func apis() []api { //nolint:funlen // a table: a row for each API
	const (
		describe, alter               = kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter
		describeConfigs, alterConfigs = kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs
		consumers, shares, streams    = cluster.FeatureGroup, cluster.FeatureShare, cluster.FeatureStreams
	)
	return []api{
		{key: kmsg.Produce, min: 0, max: 13, needs: access.Produce(anyTransactional), start: (*Broker).startProduce},
		{key: kmsg.Fetch, min: 4, max: 18, needs: access.ByHandler, answer: (*Broker).fetch},
		{key: kmsg.ListOffsets, min: 1, max: 11, needs: access.ListOffsets, answer: message((*Broker).listOffsets)},
		{key: kmsg.Metadata, min: 0, max: 13, needs: access.Metadata, answer: message((*Broker).metadata)},
		{key: kmsg.OffsetCommit, min: 2, max: 10, needs: access.OffsetCommit, answer: holding((*Broker).coordinate)},
		{key: kmsg.OffsetFetch, min: 1, max: 10, needs: access.OffsetFetch, answer: (*Broker).coordinate},
		{key: kmsg.FindCoordinator, min: 0, max: 6, needs: access.FindCoordinator, answer: message((*Broker).findCoordinator)},
		{key: kmsg.JoinGroup, min: 0, max: 9, needs: access.JoinGroup, answer: (*Broker).coordinateWaiting},
		{key: kmsg.Heartbeat, min: 0, max: 4, needs: access.Heartbeat, answer: (*Broker).coordinate},
		{key: kmsg.LeaveGroup, min: 0, max: 5, needs: access.LeaveGroup, answer: (*Broker).coordinate},
		{key: kmsg.SyncGroup, min: 0, max: 5, needs: access.SyncGroup, answer: (*Broker).coordinateWaiting},
		{key: kmsg.DescribeGroups, min: 0, max: 6, needs: access.DescribeGroups, answer: (*Broker).coordinate},
		{key: kmsg.ListGroups, min: 0, max: 5, needs: access.ListGroups, answer: (*Broker).coordinate},
		{key: kmsg.SASLHandshake, min: 0, max: 1, needs: access.Anyone, answer: message((*Broker).saslHandshake)},
		{key: kmsg.ApiVersions, min: 0, max: 4, needs: access.Anyone, answer: message((*Broker).apiVersions)},
		{key: kmsg.CreateTopics, min: 2, max: 7, needs: access.CreateTopics, answer: message((*Broker).createTopics)},
		{key: kmsg.DeleteTopics, min: 1, max: 6, needs: access.DeleteTopics, answer: message((*Broker).deleteTopics)},
		{key: kmsg.DeleteRecords, min: 0, max: 2, needs: access.DeleteRecords, answer: untimed(message((*Broker).deleteRecords))},
		{key: kmsg.InitProducerID, min: 0, max: 5, needs: access.InitProducerID, answer: untimed(message((*Broker).initProducerID))},
		{key: kmsg.OffsetForLeaderEpoch, min: 2, max: 4, needs: access.OffsetForLeaderEpoch, answer: message((*Broker).offsetForLeaderEpoch)},
		{key: kmsg.AddPartitionsToTxn, min: 0, max: 5, needs: access.AddPartitionsToTxn, answer: (*Broker).coordinate},
		{key: kmsg.AddOffsetsToTxn, min: 0, max: 4, needs: access.AddOffsetsToTxn, answer: (*Broker).coordinate},
		{key: kmsg.EndTxn, min: 0, max: 5, needs: access.EndTxn, answer: (*Broker).coordinate},
		{key: kmsg.WriteTxnMarkers, min: 1, max: 2, needs: access.WriteTxnMarkers, answer: untimed(message((*Broker).writeTxnMarkers))},
		{key: kmsg.TxnOffsetCommit, min: 0, max: 5, needs: access.TxnOffsetCommit, answer: holding(untimed(message((*Broker).txnOffsetCommit)))},
		{key: kmsg.DescribeACLs, min: 1, max: 3, needs: access.Cluster(describe), answer: message((*Broker).describeACLs)},
		{key: kmsg.CreateACLs, min: 1, max: 3, needs: access.Cluster(alter), answer: message((*Broker).createACLs)},
		{key: kmsg.DeleteACLs, min: 1, max: 3, needs: access.Cluster(alter), answer: message((*Broker).deleteACLs)},
		{key: kmsg.DescribeConfigs, min: 1, max: 4, needs: access.DescribeConfigs, answer: message((*Broker).describeConfigs)},
		{key: kmsg.AlterConfigs, min: 0, max: 2, needs: access.AlterConfigs, answer: message((*Broker).alterConfigs)},
		{key: kmsg.AlterReplicaLogDirs, min: 1, max: 2, needs: access.Cluster(alter), answer: message((*Broker).alterReplicaLogDirs)},
		{key: kmsg.DescribeLogDirs, min: 1, max: 5, needs: access.Cluster(describe), answer: message((*Broker).describeLogDirs)},
		{key: kmsg.SASLAuthenticate, min: 0, max: 2, needs: access.Anyone, answer: message((*Broker).saslAuthenticate)},
		{key: kmsg.CreatePartitions, min: 0, max: 3, needs: access.CreatePartitions, answer: message((*Broker).createPartitions)},
		{key: kmsg.CreateDelegationToken, min: 1, max: 3, needs: access.CreateDelegationToken, answer: message((*Broker).createDelegationToken)},
		{key: kmsg.RenewDelegationToken, min: 1, max: 2, needs: access.Anyone, answer: message((*Broker).renewDelegationToken)},
		{key: kmsg.ExpireDelegationToken, min: 1, max: 2, needs: access.Anyone, answer: message((*Broker).expireDelegationToken)},
		{key: kmsg.DescribeDelegationToken, min: 1, max: 3, needs: access.DescribeDelegationToken, answer: message((*Broker).describeDelegationToken)},
		{key: kmsg.DeleteGroups, min: 0, max: 2, needs: access.DeleteGroups, answer: (*Broker).deleteGroups},
		{key: kmsg.ElectLeaders, min: 0, max: 2, needs: access.Cluster(alter), answer: untimed(message((*Broker).electLeaders))},
		{key: kmsg.IncrementalAlterConfigs, min: 0, max: 1, needs: access.IncrementalAlterConfigs, answer: message((*Broker).incrementalAlterConfigs)},
		{key: kmsg.AlterPartitionAssignments, min: 0, max: 1, needs: access.Cluster(alter), answer: message((*Broker).alterPartitionReassignments)},
		{key: kmsg.ListPartitionReassignments, min: 0, max: 0, needs: access.Cluster(describe), answer: message((*Broker).listPartitionReassignments)},
		{key: kmsg.OffsetDelete, min: 0, max: 0, needs: access.OffsetDelete, answer: (*Broker).coordinate},
		{key: kmsg.DescribeClientQuotas, min: 0, max: 1, needs: access.Cluster(describeConfigs), answer: message((*Broker).describeClientQuotas)},
		{key: kmsg.AlterClientQuotas, min: 0, max: 1, needs: access.Cluster(alterConfigs), answer: message((*Broker).alterClientQuotas)},
		{key: kmsg.DescribeUserSCRAMCredentials, min: 0, max: 0, needs: access.Cluster(describe), answer: message((*Broker).describeUserSCRAMCredentials)},
		{key: kmsg.AlterUserSCRAMCredentials, min: 0, max: 0, needs: access.Cluster(alter), answer: message((*Broker).alterUserSCRAMCredentials)},
		{key: kmsg.DescribeQuorum, min: 0, max: 2, needs: access.Cluster(describe), answer: untimed(message((*Broker).describeQuorum))},
		{key: kmsg.UpdateFeatures, min: 0, max: 2, needs: access.Cluster(alter), answer: message((*Broker).updateFeatures)},
		{key: kmsg.DescribeCluster, min: 0, max: 2, needs: access.DescribeCluster, answer: message((*Broker).describeCluster)},
		{key: kmsg.DescribeProducers, min: 0, max: 0, needs: access.DescribeProducers, answer: message((*Broker).describeProducers)},
		{key: kmsg.UnregisterBroker, min: 0, max: 0, needs: access.Cluster(alter), answer: message((*Broker).unregisterBroker)},
		{key: kmsg.DescribeTransactions, min: 0, max: 0, needs: access.DescribeTransactions, answer: (*Broker).coordinate},
		{key: kmsg.ListTransactions, min: 0, max: 2, needs: access.ListTransactions, answer: (*Broker).coordinate},
		{key: kmsg.ConsumerGroupHeartbeat, min: 0, max: 1, needs: access.ConsumerGroupHeartbeat, answer: requires(consumers, (*Broker).coordinate)},
		{key: kmsg.ConsumerGroupDescribe, min: 0, max: 1, needs: access.ConsumerGroupDescribe, answer: requires(consumers, (*Broker).coordinate)},
		{key: kmsg.GetTelemetrySubscriptions, min: 0, max: 0, needs: access.Anyone, answer: message((*Broker).getTelemetrySubscriptions)},
		{key: kmsg.PushTelemetry, min: 0, max: 0, needs: access.Anyone, answer: message((*Broker).pushTelemetry)},
		{key: kmsg.ListConfigResources, min: 0, max: 1, needs: access.Cluster(describeConfigs), answer: message((*Broker).listConfigResources)},
		{key: kmsg.DescribeTopicPartitions, min: 0, max: 0, needs: access.DescribeTopicPartitions, answer: message((*Broker).describeTopicPartitions)},
		{key: kmsg.ShareGroupHeartbeat, min: 1, max: 1, needs: access.ShareGroupHeartbeat, answer: requires(shares, holding((*Broker).shareGroupHeartbeat))},
		{key: kmsg.ShareGroupDescribe, min: 1, max: 1, needs: access.ShareGroupDescribe, answer: requires(shares, (*Broker).coordinate)},
		{key: kmsg.ShareFetch, min: 1, max: 2, needs: access.ShareFetch, answer: working((*Broker).shareFetch)},
		{key: kmsg.ShareAcknowledge, min: 1, max: 2, needs: access.ShareAcknowledge, answer: (*Broker).shareAcknowledge},
		{key: kmsg.StreamsGroupHeartbeat, min: 0, max: 0, needs: access.StreamsGroupHeartbeat, answer: requires(streams, (*Broker).streamsGroupHeartbeat)},
		{key: kmsg.StreamsGroupDescribe, min: 0, max: 0, needs: access.StreamsGroupDescribe, answer: requires(streams, (*Broker).coordinate)},
		{key: kmsg.DescribeShareGroupOffsets, min: 0, max: 1, needs: access.DescribeShareGroupOffsets, answer: requires(shares, (*Broker).describeShareGroupOffsets)},
		{key: kmsg.AlterShareGroupOffsets, min: 0, max: 0, needs: access.AlterShareGroupOffsets, answer: requires(shares, holding((*Broker).coordinate))},
		{key: kmsg.DeleteShareGroupOffsets, min: 0, max: 0, needs: access.DeleteShareGroupOffsets, answer: requires(shares, (*Broker).coordinate)},
	}
}

// untimed adapts a handler that mostly waits for others. Its time does not count against the
// client's request quota (KIP-124).
func untimed(answer answerer) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		r.work.pause()
		return answer(b, ctx, r)
	}
}

// requires refuses a request unless the cluster has finalized a feature, such as group.version.
func requires(feature string, answer answerer) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		if b.Metadata.Image().Feature(feature) < 1 {
			return Reply{Message: group.ErrorResponse(r.Body, kerr.UnsupportedVersion)}
		}
		return answer(b, ctx, r)
	}
}

// message adapts a handler that takes a kmsg request and returns its response.
func message[R kmsg.Request](h func(*Broker, context.Context, *Request, R) kmsg.Response) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		req, ok := r.Body.(R)
		invariant.Check(ok, "table gives a %T to another API's handler", r.Body)
		return Reply{Message: h(b, timed(ctx, &r.work), r, req)}
	}
}

// coordinate passes a request to the coordinator of its group or transactional id.
func (b *Broker) coordinate(ctx context.Context, r *Request) Reply {
	r.work.pause() // the coordinator mostly waits
	client := r.Client
	if r.Rights != nil {
		client.Rights = r.Rights.Topics()
	}
	if b.Owners != nil {
		client.Keeper = b.Owners.Member(b.asOwner(r))
	}
	return Reply{Message: b.Coordinator.Handle(ctx, client, r.Body)}
}

// coordinateWaiting is coordinate for requests that wait for other members of a group. They stop
// waiting when the client has disconnected.
func (b *Broker) coordinateWaiting(_ context.Context, r *Request) Reply {
	return b.coordinate(r.Waiting, r)
}
