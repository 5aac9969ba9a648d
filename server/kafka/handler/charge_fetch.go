package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/server/kafka/quota"
)

// fetchQuota returns how long a client must wait before it may fetch again, and how many bytes its
// next fetch may return.
//
// Kafka refuses a fetch that would exceed the quota. Here the fetch succeeds and the client pauses
// afterwards, so a batch that is larger than the quota can still be read, and no batch is read
// twice.
func (b *Broker) fetchQuota(r *Request) (wait time.Duration, most int) {
	img := b.Metadata.Image()
	most = b.FetchMaxBytes
	if len(img.Quotas) == 0 {
		return 0, most
	}
	key, rate, ok := b.clientQuota(img, quota.Fetch, r)
	if !ok {
		return 0, most
	}
	if burst := quota.Burst(rate); burst < float64(most) {
		most = int(burst)
	}
	return b.limiter.Wait(key, rate), most
}

// chargeFetch charges a fetch of so many bytes of records to the client's quotas, and returns how
// long the client must pause.
func (b *Broker) chargeFetch(r *Request, bytes int64) time.Duration {
	r.charged = true
	img := b.Metadata.Image()
	if len(img.Quotas) == 0 {
		return 0
	}
	return max(b.useQuota(img, quota.Fetch, r, float64(bytes)), b.useRequestTime(img, r))
}

// throttledFetch answers a client that must wait, with no records. As in Kafka, no session is
// opened then, because its first answer would have to name all partitions.
func (b *Broker) throttledFetch(r *Request, session *fetchSession, wait time.Duration) Reply {
	req, _ := r.Body.(*kmsg.FetchRequest)
	resp := protocol.FetchResponse{Version: req.Version, SessionID: session.id}
	if session.full {
		b.fetchSessionCache.abandon(session)
		resp.SessionID = noSession
	}
	wait = max(wait, b.chargeFetch(r, 0))
	resp.ThrottleMillis = millis(wait)
	frame, _, _ := protocol.AppendFetchResponse(nil, r.Header.CorrelationID, &resp)
	return Reply{Frame: frame, Throttle: wait}
}

// abandon deletes a session that was just opened.
func (s *fetchSessionCache) abandon(session *fetchSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(session)
}
