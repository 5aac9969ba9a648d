package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/queue/share"
	"balsa/server/trace"
)

// A push is a ShareFetch that the leader makes for a caller. It has the same rights and quotas.

// AdmitPush returns how many bytes of a topic's records the leader may push to a member of a group,
// after the wait that the caller's quota demands. Errors: GROUP_AUTHORIZATION_FAILED,
// TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID, and UNSUPPORTED_VERSION without share groups.
func (d *Dispatcher) AdmitPush(
	caller access.Caller, group, member string, topic metadata.TopicID,
) (maxBytes int, wait time.Duration, err error) {
	b, r := d.broker, pushRequest(caller)
	if err := b.shareRefusal(&group, &member); err != nil {
		return 0, 0, err
	}
	if r.renewRights(b) {
		fetch := &kmsg.ShareFetchRequest{GroupID: &group}
		if d.find(fetch.Key()).needs(r.Rights, fetch).Refused != nil {
			err = kerr.GroupAuthorizationFailed
		} else {
			_, err = readableTopic(b.Metadata.Image(), topic, r.Rights)
		}
		b.Audit.Answered(caller, r.Rights, fetch, nil)
	}
	wait, most := b.fetchQuota(&r)
	return b.ShareMemory.Most(most), wait, err
}

// ChargePush charges pushed records to the caller's quota, and traces their delivery.
func (d *Dispatcher) ChargePush(
	caller access.Caller, group string, from metadata.TopicPartition, acquired []share.Acquisition, bytes int,
) {
	b, r := d.broker, pushRequest(caller)
	b.chargeFetch(&r, int64(bytes))
	if b.Tracer == nil {
		return
	}
	now := time.Now()
	for _, a := range acquired {
		b.Tracer.Delivered(trace.Delivery{
			Partition: trace.Partition{ID: from.Topic, Partition: from.Partition},
			First:     int64(a.First), Last: int64(a.Last), Count: int32(a.DeliveryCount),
			ClientID: caller.ClientID, Group: group, Began: now, Ended: now,
		})
	}
}

func pushRequest(caller access.Caller) Request {
	return Request{Client: Client{ID: caller.ClientID, Host: caller.Host}, Caller: caller}
}
