package protocol

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

// ShareFetchResponse is a ShareFetch response without its records, like FetchResponse.
type ShareFetchResponse struct {
	ThrottleMillis int32
	ErrorCode      int16
	ErrorMessage   *string
	LockMillis     int32 // acquisition_lock_timeout_ms: how long the acquired records are locked
	Topics         []ShareFetchTopic
	NodeEndpoints  []NodeEndpoint
}

// ShareFetchTopic is one topic of a ShareFetchResponse.
type ShareFetchTopic struct {
	TopicID    [16]byte
	Partitions []ShareFetchPartition
}

// ShareFetchPartition is one partition of a ShareFetchResponse. NewShareFetchPartition sets the
// fields that default to -1.
type ShareFetchPartition struct {
	Partition               int32
	ErrorCode               int16
	ErrorMessage            *string
	AcknowledgeErrorCode    int16 // for the acknowledgements in the request
	AcknowledgeErrorMessage *string
	CurrentLeader           int32
	CurrentLeaderEpoch      int32
	RecordBytes             int32 // length of the record batches; 0 is encoded as empty, never as null
	Acquired                []AcquiredRecords
	StateEpoch              int64             // tagged.StateEpoch; 0: none
	Unsent                  []AcquiredRecords // tagged.Unsent
	MaxPriority             uint8             // tagged.MaxPriority; 0: none
}

// AcquiredRecords is a range of acquired records and how often they have been delivered.
type AcquiredRecords struct {
	FirstOffset, LastOffset int64 // inclusive
	DeliveryCount           int16
	FirstDelivery           int64 // tagged.FirstDelivery; 0: none
}

// NewShareFetchPartition returns a ShareFetchPartition without error, leader or records.
func NewShareFetchPartition(partition int32) ShareFetchPartition {
	return ShareFetchPartition{Partition: partition, CurrentLeader: -1, CurrentLeaderEpoch: -1}
}

// AppendShareFetchResponse appends a complete ShareFetch response frame without the records, like
// AppendFetchResponse. It is for versions 1 and 2, which have the same layout.
func AppendShareFetchResponse(dst []byte, correlationID int32, r *ShareFetchResponse) (frame []byte, cuts []int, ok bool) {
	e := shareFetchEncoder{encoder{dst: dst, flexible: true}}
	e.begin(correlationID)
	e.int32(r.ThrottleMillis)
	e.int16(r.ErrorCode)
	e.nullable(r.ErrorMessage)
	e.int32(r.LockMillis)
	e.arrayLen(len(r.Topics))
	for i := range r.Topics {
		t := &r.Topics[i]
		e.dst = append(e.dst, t.TopicID[:]...)
		e.arrayLen(len(t.Partitions))
		for j := range t.Partitions {
			e.partition(&t.Partitions[j])
		}
		e.noTags()
	}
	e.nodes(r.NodeEndpoints)
	e.noTags()
	return e.end()
}

type shareFetchEncoder struct{ encoder }

func (e *shareFetchEncoder) partition(p *ShareFetchPartition) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.nullable(p.ErrorMessage)
	e.int16(p.AcknowledgeErrorCode)
	e.nullable(p.AcknowledgeErrorMessage)
	e.int32(p.CurrentLeader)
	e.int32(p.CurrentLeaderEpoch)
	e.noTags()
	e.records(p.RecordBytes)
	e.arrayLen(len(p.Acquired))
	for _, a := range p.Acquired {
		e.int64(a.FirstOffset)
		e.int64(a.LastOffset)
		e.int16(a.DeliveryCount)
		e.firstDelivery(a.FirstDelivery)
	}
	e.partitionTags(p)
}

// unsentLen is the length of a range in tagged.Unsent: two offsets and a delivery count.
const unsentLen = 8 + 8 + 2

func (e *shareFetchEncoder) partitionTags(p *ShareFetchPartition) {
	count := len(e.dst)
	e.noTags()
	if p.StateEpoch != 0 {
		e.dst[count]++
		e.dst = append(binary.AppendUvarint(e.dst, tagged.StateEpoch), 8)
		e.int64(p.StateEpoch)
	}
	if len(p.Unsent) > 0 {
		e.dst[count]++
		e.dst = binary.AppendUvarint(binary.AppendUvarint(e.dst, tagged.Unsent), uint64(unsentLen*len(p.Unsent)))
	}
	for _, a := range p.Unsent {
		e.int64(a.FirstOffset)
		e.int64(a.LastOffset)
		e.int16(a.DeliveryCount)
	}
	if p.MaxPriority != 0 {
		e.dst[count]++
		e.dst = append(binary.AppendUvarint(e.dst, tagged.MaxPriority), 8)
		e.int64(int64(p.MaxPriority))
	}
}

// UnsentTag returns the records in tagged.Unsent, or nil if there is no such field.
func UnsentTag(tags *kmsg.Tags) (all []AcquiredRecords) {
	tags.Each(func(t uint32, value []byte) {
		for ; t == tagged.Unsent && len(value) >= unsentLen; value = value[unsentLen:] {
			all = append(all, AcquiredRecords{
				FirstOffset: int64(binary.BigEndian.Uint64(value)), LastOffset: int64(binary.BigEndian.Uint64(value[8:])),
				DeliveryCount: int16(binary.BigEndian.Uint16(value[16:])),
			})
		}
	})
	return all
}

// firstDelivery writes the tagged fields of acquired records.
func (e *shareFetchEncoder) firstDelivery(at int64) {
	if at == 0 {
		e.noTags()
		return
	}
	e.dst = append(e.dst, 1)
	e.dst = binary.AppendUvarint(e.dst, tagged.FirstDelivery)
	e.dst = append(e.dst, 8)
	e.int64(at)
}
