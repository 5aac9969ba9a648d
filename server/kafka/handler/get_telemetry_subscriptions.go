package handler

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client telemetry (KIP-714). The broker does not collect clients' metrics, so it subscribes to
// none: clients push nothing and ask again after telemetryInterval. Both APIs are served because
// clients call them without looking at ApiVersions first.
const (
	telemetryInterval = 300_000 // ms; Kafka's default
	telemetryMaxBytes = 1 << 20 // telemetry.max.bytes
)

// telemetryCodecs returns the accepted compressions, the preferred first: zstd, lz4, gzip, snappy.
func telemetryCodecs() []int8 { return []int8{4, 3, 1, 2} }

// getTelemetrySubscriptions answers GetTelemetrySubscriptions. A client without an instance id gets
// one.
func (b *Broker) getTelemetrySubscriptions(_ context.Context, _ *Request, req *kmsg.GetTelemetrySubscriptionsRequest) kmsg.Response {
	resp := newResponse[*kmsg.GetTelemetrySubscriptionsResponse](req)
	resp.ClientInstanceID = req.ClientInstanceID
	if noInstance(resp.ClientInstanceID) {
		if _, err := rand.Read(resp.ClientInstanceID[:]); err != nil {
			resp.ErrorCode = kerr.UnknownServerError.Code
			return resp
		}
		resp.ClientInstanceID[6] = resp.ClientInstanceID[6]&0x0f | 0x40 // UUID version 4
		resp.ClientInstanceID[8] = resp.ClientInstanceID[8]&0x3f | 0x80
	}
	resp.SubscriptionID = telemetrySubscription(resp.ClientInstanceID)
	resp.AcceptedCompressionTypes = telemetryCodecs()
	resp.PushIntervalMillis, resp.TelemetryMaxBytes, resp.DeltaTemporality = telemetryInterval, telemetryMaxBytes, true
	return resp
}

// noInstance says whether an instance id is one of the two reserved UUIDs that mean "none".
func noInstance(id [16]byte) bool { return id == [16]byte{} || id == [16]byte{15: 1} }

// telemetrySubscription computes a subscription's id as Kafka does, from the subscribed metrics
// (none), the interval and the client's instance id. Every broker gets the same result without any
// state.
func telemetrySubscription(id [16]byte) int32 {
	sum := crc32.Checksum(fmt.Appendf(nil, "[]%d", telemetryInterval), crc32.MakeTable(crc32.Castagnoli))
	halves := binary.BigEndian.Uint64(id[:8]) ^ binary.BigEndian.Uint64(id[8:])
	return int32(sum ^ uint32(halves>>32) ^ uint32(halves))
}
