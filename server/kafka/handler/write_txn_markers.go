package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
	"balsa/server/partition"
)

// markersTimeout is how long WriteTxnMarkers waits for its markers to be durable. Kafka's brokers
// use request.timeout.ms.
const markersTimeout = 30 * time.Second

// maxMarkers bounds the markers of one request, because each is an entry in a log. Administrators
// write one at a time.
const maxMarkers = 10_000

// writeTxnMarkers answers WriteTxnMarkers. Administrators use it to abort a transaction that its
// coordinator does not know (kafka-transactions.sh abort). The coordinators of this cluster write
// markers without it.
func (b *Broker) writeTxnMarkers(ctx context.Context, _ *Request, req *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	resp := newResponse[*kmsg.WriteTxnMarkersResponse](req)
	img := b.Metadata.Image()
	var markers []TransactionMarker
	var codes []*int16 // where the outcome of each marker goes
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(req.Markers))
	for i := range req.Markers {
		rm, sm := &req.Markers[i], &resp.Markers[i]
		sm.Default()
		sm.ProducerID = rm.ProducerID
		sm.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(rm.Topics))
		m := partition.Marker{
			ProducerID: rm.ProducerID, ProducerEpoch: rm.ProducerEpoch, CoordinatorEpoch: rm.CoordinatorEpoch,
			Commit: rm.Committed, TransactionVersion: rm.TransactionVersion,
		}
		for j := range rm.Topics {
			rt, st := &rm.Topics[j], &sm.Topics[j]
			st.Default()
			st.Topic = rt.Topic
			st.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(rt.Partitions))
			id, err := markedTopic(img, rt.Topic)
			for k, p := range rt.Partitions {
				sp := &st.Partitions[k]
				sp.Default()
				sp.Partition, sp.ErrorCode = p, errorCode(err)
				if err == nil {
					markers = append(markers, TransactionMarker{metadata.TopicPartition{Topic: id, Partition: p}, m})
					codes = append(codes, &sp.ErrorCode)
				}
			}
		}
	}
	if len(markers) > maxMarkers {
		for _, code := range codes {
			*code = kerr.InvalidRequest.Code
		}
		return resp
	}
	ctx, cancel := context.WithTimeout(ctx, markersTimeout)
	defer cancel()
	for i, err := range b.Markers.WriteMarkers(ctx, markers) {
		*codes[i] = errorCode(err)
	}
	return resp
}

// markedTopic returns the id under which transactions know a topic.
func markedTopic(img *metadata.Image, name string) (metadata.TopicID, error) {
	t, err := topicNamed(img, name)
	if err != nil {
		return metadata.TopicID{}, err
	}
	return t.ID, nil
}
