package handler

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/protocol"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// reply encodes the response and hands over the records. Acquired records are sent even if the
// client exceeds its quota with them. It must pause afterwards.
func (f *shareFetching) reply(r *Request, throttle time.Duration) Reply {
	resp := protocol.ShareFetchResponse{LockMillis: f.broker.shareLockMillis(f.group, f.lock)}
	who := leaders{broker: f.broker, origin: r.origin()}
	var records []log.Slice
	var size int64
	var failed []int16
	for _, topic := range f.named() {
		t := protocol.ShareFetchTopic{TopicID: topic[0].Topic}
		for _, p := range topic {
			f.addOutcomes(p, &who)
			for _, code := range []int16{p.response.ErrorCode, p.response.AcknowledgeErrorCode} {
				if code != 0 {
					failed = append(failed, code)
				}
			}
			t.Partitions = append(t.Partitions, p.response)
			if n := int64(len(p.records)); n > 0 {
				size += n
				records = append(records, log.InMemory(p.records, f.memory.Release))
			}
		}
		resp.Topics = append(resp.Topics, t)
	}
	if len(records) == 0 {
		f.memory.Release()
	}
	resp.NodeEndpoints = who.seen
	throttle = max(throttle, f.broker.chargeFetch(r, size))
	resp.ThrottleMillis = millis(throttle)
	frame, cuts, ok := protocol.AppendShareFetchResponse(nil, r.Header.CorrelationID, &resp)
	if !ok {
		// Unreachable as long as message.max.bytes is far below 2 GiB.
		f.memory.Release()
		return Reply{Close: fmt.Errorf("share fetch response of more than 2 GiB")}
	}
	return Reply{Frame: frame, Cuts: cuts, Records: records, Throttle: throttle, errors: failed}
}

// named returns the partitions that the response names, by topic: those with anything new, and
// those with acknowledgements in the request, even if they are not in the session.
func (f *shareFetching) named() [][]*shareFetched {
	var topics [][]*shareFetched
	at := make(map[metadata.TopicID]int)
	add := func(p *shareFetched) {
		i, known := at[p.Topic]
		if !known {
			i = len(topics)
			at[p.Topic] = i
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], p)
	}
	include := f.context.noteResponse(f.results)
	answered := make(map[metadata.TopicPartition]bool, len(f.acks.partitions))
	for i := range f.results {
		p := &f.results[i]
		_, acknowledged := f.acks.at[p.TopicPartition]
		if include[i] || acknowledged || len(p.response.Unsent) > 0 {
			add(p)
			answered[p.TopicPartition] = acknowledged
		}
	}
	for i := range f.acks.partitions {
		if p := &f.acks.partitions[i]; !answered[p.TopicPartition] {
			add(&shareFetched{
				TopicPartition: p.TopicPartition, topicID: p.topicID,
				response: protocol.NewShareFetchPartition(p.Partition),
			})
		}
	}
	return topics
}

// noteUnsent names acquired records that the response will lack. If the leader has just moved, this
// broker cannot return them. No session releases the records of a detached member, so the member
// returns them at the next leader.
func (f *shareFetching) noteUnsent(p *shareFetched) {
	if p.acquiring == nil || !share.Detached(f.member) {
		return
	}
	for _, a := range p.acquiring.Acquired() {
		p.response.Unsent = append(p.response.Unsent, protocol.AcquiredRecords{
			FirstOffset: int64(a.First), LastOffset: int64(a.Last), DeliveryCount: a.DeliveryCount,
		})
	}
}

// addOutcomes adds the outcome of the acknowledgements, and the current leader if it is another
// broker.
func (f *shareFetching) addOutcomes(p *shareFetched, who *leaders) {
	a := &p.response
	if i, acknowledged := f.acks.at[p.TopicPartition]; acknowledged {
		ack := &f.acks.partitions[i]
		a.AcknowledgeErrorCode, a.AcknowledgeErrorMessage = ack.code(), errorMessage(ack.err)
	}
	if isNotLeader(a.ErrorCode) || isNotLeader(a.AcknowledgeErrorCode) {
		a.CurrentLeader, a.CurrentLeaderEpoch = who.otherLeader(p.topicID, p.Partition)
	}
}

// shareFetchError answers a ShareFetch that failed as a whole. If the limit of sessions is reached,
// the response is delayed by max.wait, as in Kafka, because the client retries at once.
func (b *Broker) shareFetchError(r *Request, err error) Reply {
	req, _ := r.Body.(*kmsg.ShareFetchRequest)
	resp := newResponse[*kmsg.ShareFetchResponse](req)
	resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
	if errors.Is(err, kerr.ShareSessionLimitReached) && req.MaxWaitMillis > 0 {
		timer := time.NewTimer(time.Duration(req.MaxWaitMillis) * time.Millisecond)
		defer timer.Stop()
		r.work.pause()
		select {
		case <-timer.C:
		case <-r.Waiting.Done():
		}
		r.work.resume()
	}
	return Reply{Message: resp}
}
