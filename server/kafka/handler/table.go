package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/protocol/parts"
	"balsa/server/access"
	"balsa/server/kafka/facts"
	"balsa/server/metadata"
)

// api is one row of the table of served APIs. The row has all facts that the broker, the gateway
// and the limits need about the API.
type api struct {
	key      kmsg.Key
	min, max int16       // as announced by ApiVersions
	at       facts.Place // the brokers that can answer
	is       facts.Traits
	// needs checks the caller's rights, and removes the elements of the request that the caller has
	// no permission for.
	needs access.Guard
	// answer does all the work, on the connection's answering goroutine. Only Produce has none:
	// Broker.startProduce begins it on the reading goroutine, and producing.finish answers it.
	answer answerer
}

// answerer answers a request.
type answerer func(b *Broker, ctx context.Context, r *Request) Reply

// Facts returns the columns of the table that the broker's other packages read, for each API.
func Facts() map[kmsg.Key]facts.API {
	all := make(map[kmsg.Key]facts.API)
	for _, a := range apis() {
		all[a.key] = facts.API{At: a.at, Is: a.is}
	}
	return all
}

// apis returns all APIs that are served and announced, with the versions of Kafka 4.4. A range has
// no gaps, because some clients look only at the highest version.
//
// Produce is announced from version 0, although versions 0 to 2 are refused: librdkafka before 2.8
// disables compression if version 0 is missing (KAFKA-18659).
func apis() []api { //nolint:funlen // a table: a row for each API
	const (
		describe, alter               = kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter
		describeConfigs, alterConfigs = kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs
		consumers, shares, streams    = metadata.FeatureGroup, metadata.FeatureShare, metadata.FeatureStreams

		anywhere, leaders, everybody = facts.AnyBroker, facts.Leaders, facts.Everybody
		ofGroup, ofTxn, coordinators = facts.GroupCoordinator, facts.TransactionCoordinator, facts.Coordinators
		heavy, repeatable, awaited   = facts.Heavy, facts.Repeatable, facts.Awaited
		confirmed                    = facts.Confirmed
	)
	return []api{
		// key, min, max, at, is, needs, answer
		{kmsg.Produce, 0, 13, leaders, 0, access.Produce(anyTransactional), nil}, // see call.begin
		{kmsg.Fetch, 4, 18, leaders, repeatable, access.ByHandler, (*Broker).fetch},
		{kmsg.ListOffsets, 1, 11, leaders, repeatable, access.ListOffsets, message((*Broker).listOffsets)},
		{kmsg.Metadata, 0, 13, anywhere, 0, access.Metadata, message((*Broker).metadata)},
		{kmsg.OffsetCommit, 2, 10, ofGroup, repeatable, access.OffsetCommit, holding((*Broker).offsetCommit)},
		{kmsg.OffsetFetch, 1, 10, coordinators, repeatable, access.OffsetFetch, (*Broker).coordinate},
		{kmsg.FindCoordinator, 0, 6, anywhere, heavy, access.FindCoordinator, message((*Broker).findCoordinator)},
		{kmsg.JoinGroup, 0, 9, ofGroup, 0, access.JoinGroup, (*Broker).coordinateWaiting},
		{kmsg.Heartbeat, 0, 4, ofGroup, repeatable, access.Heartbeat, (*Broker).coordinate},
		{kmsg.LeaveGroup, 0, 5, ofGroup, 0, access.LeaveGroup, (*Broker).coordinate},
		{kmsg.SyncGroup, 0, 5, ofGroup, 0, access.SyncGroup, (*Broker).coordinateWaiting},
		{kmsg.DescribeGroups, 0, 6, coordinators, heavy | repeatable, access.DescribeGroups, (*Broker).coordinate},
		{kmsg.ListGroups, 0, 5, everybody, heavy | repeatable, access.ListGroups, whole((*Broker).coordinate)},
		{kmsg.SASLHandshake, 0, 1, anywhere, 0, access.Anyone, message((*Broker).saslHandshake)},
		{kmsg.ApiVersions, 0, 5, anywhere, 0, access.Anyone, message((*Broker).apiVersions)},
		{kmsg.CreateTopics, 2, 7, anywhere, heavy | awaited, access.CreateTopics, message((*Broker).createTopics)},
		{kmsg.DeleteTopics, 1, 6, anywhere, heavy | awaited, access.DeleteTopics, message((*Broker).deleteTopics)},
		{kmsg.DeleteRecords, 0, 2, leaders, repeatable, access.DeleteRecords, untimed(message((*Broker).deleteRecords))},
		{kmsg.InitProducerID, 0, 5, ofTxn, 0, access.InitProducerID, untimed(message((*Broker).initProducerID))},
		{kmsg.OffsetForLeaderEpoch, 2, 4, leaders, repeatable, access.OffsetForLeaderEpoch, message((*Broker).offsetForLeaderEpoch)},
		{kmsg.AddPartitionsToTxn, 0, 5, ofTxn, 0, access.AddPartitionsToTxn, (*Broker).coordinate},
		{kmsg.AddOffsetsToTxn, 0, 4, ofTxn, 0, access.AddOffsetsToTxn, (*Broker).coordinate},
		{kmsg.EndTxn, 0, 5, ofTxn, 0, access.EndTxn, (*Broker).coordinate},
		{kmsg.WriteTxnMarkers, 1, 2, anywhere, 0, access.WriteTxnMarkers, untimed(message((*Broker).writeTxnMarkers))},
		{kmsg.TxnOffsetCommit, 0, 6, ofGroup, 0, access.TxnOffsetCommit, holding(untimed(message((*Broker).txnOffsetCommit)))},
		{kmsg.DescribeACLs, 1, 3, anywhere, confirmed, access.Cluster(describe), message((*Broker).describeACLs)},
		{kmsg.CreateACLs, 1, 3, anywhere, heavy | awaited, access.Cluster(alter), message((*Broker).createACLs)},
		{kmsg.DeleteACLs, 1, 3, anywhere, heavy | awaited, access.Cluster(alter), message((*Broker).deleteACLs)},
		{kmsg.DescribeConfigs, 1, 4, anywhere, heavy | confirmed, access.DescribeConfigs, message((*Broker).describeConfigs)},
		{kmsg.AlterConfigs, 0, 2, anywhere, heavy | awaited, access.AlterConfigs, message((*Broker).alterConfigs)},
		{kmsg.AlterReplicaLogDirs, 1, 2, anywhere, heavy, access.Cluster(alter), message((*Broker).alterReplicaLogDirs)},
		{kmsg.DescribeLogDirs, 1, 5, anywhere, heavy, access.Cluster(describe), message((*Broker).describeLogDirs)},
		{kmsg.SASLAuthenticate, 0, 2, anywhere, 0, access.Anyone, message((*Broker).saslAuthenticate)},
		{kmsg.CreatePartitions, 0, 3, anywhere, heavy | awaited, access.CreatePartitions, message((*Broker).createPartitions)},
		{kmsg.CreateDelegationToken, 1, 3, anywhere, awaited, access.CreateDelegationToken, message((*Broker).createDelegationToken)},
		{kmsg.RenewDelegationToken, 1, 2, anywhere, awaited, access.Anyone, message((*Broker).renewDelegationToken)},
		{kmsg.ExpireDelegationToken, 1, 2, anywhere, awaited, access.Anyone, message((*Broker).expireDelegationToken)},
		{kmsg.DescribeDelegationToken, 1, 3, anywhere, confirmed, access.DescribeDelegationToken, message((*Broker).describeDelegationToken)},
		{kmsg.DeleteGroups, 0, 3, coordinators, heavy, access.DeleteGroups, (*Broker).deleteGroups},
		{kmsg.ElectLeaders, 0, 2, anywhere, heavy, access.Cluster(alter), untimed(message((*Broker).electLeaders))},
		{kmsg.IncrementalAlterConfigs, 0, 1, anywhere, heavy | awaited, access.IncrementalAlterConfigs, message((*Broker).incrementalAlterConfigs)},
		{kmsg.AlterPartitionAssignments, 0, 1, anywhere, heavy | awaited, access.Cluster(alter), message((*Broker).alterPartitionReassignments)},
		{kmsg.ListPartitionReassignments, 0, 0, anywhere, heavy | confirmed, access.Cluster(describe), message((*Broker).listPartitionReassignments)},
		{kmsg.OffsetDelete, 0, 0, ofGroup, heavy, access.OffsetDelete, (*Broker).coordinate},
		{kmsg.DescribeClientQuotas, 0, 1, anywhere, heavy | confirmed, access.Cluster(describeConfigs), message((*Broker).describeClientQuotas)},
		{kmsg.AlterClientQuotas, 0, 1, anywhere, heavy, access.Cluster(alterConfigs), message((*Broker).alterClientQuotas)},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, anywhere, heavy | confirmed, access.Cluster(describe), message((*Broker).describeUserSCRAMCredentials)},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, anywhere, heavy | awaited, access.Cluster(alter), message((*Broker).alterUserSCRAMCredentials)},
		{kmsg.DescribeQuorum, 0, 2, anywhere, 0, access.Cluster(describe), untimed(message((*Broker).describeQuorum))},
		{kmsg.UpdateFeatures, 0, 2, anywhere, 0, access.Cluster(alter), message((*Broker).updateFeatures)},
		{kmsg.DescribeCluster, 0, 2, anywhere, confirmed, access.DescribeCluster, message((*Broker).describeCluster)},
		{kmsg.DescribeProducers, 0, 0, leaders, heavy | repeatable, access.DescribeProducers, message((*Broker).describeProducers)},
		{kmsg.UnregisterBroker, 0, 0, anywhere, awaited, access.Cluster(alter), message((*Broker).unregisterBroker)},
		{kmsg.DescribeTransactions, 0, 0, coordinators, heavy | repeatable, access.DescribeTransactions, (*Broker).coordinate},
		{kmsg.ListTransactions, 0, 2, everybody, heavy | repeatable, access.ListTransactions, whole((*Broker).coordinate)},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, ofGroup, 0, access.ConsumerGroupHeartbeat, requires(consumers, (*Broker).coordinate)},
		{kmsg.ConsumerGroupDescribe, 0, 1, coordinators, heavy | repeatable, access.ConsumerGroupDescribe, requires(consumers, (*Broker).coordinate)},
		{kmsg.GetTelemetrySubscriptions, 0, 0, anywhere, 0, access.Anyone, message((*Broker).getTelemetrySubscriptions)},
		{kmsg.PushTelemetry, 0, 0, anywhere, 0, access.Anyone, message((*Broker).pushTelemetry)},
		{kmsg.ListConfigResources, 0, 1, anywhere, confirmed, access.Cluster(describeConfigs), message((*Broker).listConfigResources)},
		{kmsg.DescribeTopicPartitions, 0, 0, anywhere, heavy | confirmed, access.DescribeTopicPartitions, message((*Broker).describeTopicPartitions)},
		{kmsg.ShareGroupHeartbeat, 1, 1, ofGroup, 0, access.ShareGroupHeartbeat, requires(shares, holding((*Broker).shareGroupHeartbeat))},
		{kmsg.ShareGroupDescribe, 1, 1, coordinators, heavy | repeatable, access.ShareGroupDescribe, requires(shares, (*Broker).coordinate)},
		{kmsg.ShareFetch, 1, 2, anywhere, 0, access.ShareFetch, working((*Broker).shareFetch)},
		{kmsg.ShareAcknowledge, 1, 2, anywhere, 0, access.ShareAcknowledge, (*Broker).shareAcknowledge},
		{kmsg.StreamsGroupHeartbeat, 0, 1, ofGroup, 0, access.StreamsGroupHeartbeat, requires(streams, (*Broker).streamsGroupHeartbeat)},
		{kmsg.StreamsGroupDescribe, 0, 1, coordinators, heavy | repeatable, access.StreamsGroupDescribe, requires(streams, (*Broker).coordinate)},
		{kmsg.DescribeShareGroupOffsets, 0, 1, coordinators, heavy | repeatable, access.DescribeShareGroupOffsets, requires(shares, (*Broker).describeShareGroupOffsets)},
		{kmsg.AlterShareGroupOffsets, 0, 0, ofGroup, heavy, access.AlterShareGroupOffsets, requires(shares, holding((*Broker).coordinate))},
		{kmsg.DeleteShareGroupOffsets, 0, 0, ofGroup, heavy, access.DeleteShareGroupOffsets, requires(shares, (*Broker).coordinate)},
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
			return Reply{Message: parts.Refuse(r.Body, kerr.UnsupportedVersion)}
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

// coordinate passes a request to the coordinator of its group or transactional id. For a group,
// coordinator.Host.Handle finds the shard, and group.Leader.Handle decides.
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
