package queue

import (
	"encoding/binary"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// A leader that has just lost its partition names the message that it may have locked.
func TestUnsentMessageIsReturned(t *testing.T) {
	q := newQueue(t, nil)
	m := q.member(0)
	m.config.pooled = true
	seen := q.acknowledged(&kerr.Error{})
	q.cluster.ControlKey(int16(kmsg.ShareFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.ShareFetchResponse)
		topic, p := kmsg.NewShareFetchResponseTopic(), kmsg.NewShareFetchResponseTopicPartition()
		topic.TopicID, p.ErrorCode = m.topicIDs()["q"], kerr.NotLeaderForPartition.Code
		seven := binary.BigEndian.AppendUint64(nil, 7)
		p.UnknownTags.Set(tagged.Unsent, append(append(seven, seven...), 0, 1))
		topic.Partitions = append(topic.Partitions, p)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	if _, err := m.Receive(t.Context(), 1, 0); !errors.Is(err, errRetired) {
		t.Fatalf("the member goes on: %v", err)
	}
	m.Close(0)
	if got := <-seen; got != "7-7:[2]#1" {
		t.Errorf("acknowledged %s", got)
	}
}

// A Return that meets a moving leader is repeated once the member is closed. But if the member has
// received from the partition since, the message may be with a worker again.
func TestFailedReturnIsRepeatedAfterClose(t *testing.T) {
	for receivedSince, want := range map[bool]int32{false: 2, true: 1} {
		q := newQueue(t, nil)
		m := q.member(0)
		var requests atomic.Int32
		q.cluster.ControlKey(int16(kmsg.ShareAcknowledge), func(req kmsg.Request) (kmsg.Response, error, bool) {
			q.cluster.KeepControl()
			resp := req.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
			if requests.Add(1) == 1 {
				resp.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			return resp, nil, true
		})
		m.releaseUnseen([]Message{{Receipt: m.receipt(Place{1, 0}, 1)}})
		if receivedSince {
			q.send("1a")
			q.receive(m, 1, 0)
		}
		if m.Close(0); requests.Load() != want {
			t.Errorf("received since: %v: %d requests, want %d", receivedSince, requests.Load(), want)
		}
	}
}

// A member names the epoch of its first messages, and retires when the leader refuses it.
func TestMemberRetiresAfterAReset(t *testing.T) {
	q := newQueue(t, nil)
	m := q.member(0)
	m.config.pooled = true
	var tags kmsg.Tags
	protocol.SetCountTag(&tags, tagged.StateEpoch, 7)
	m.stranded.learnEpoch(source{"q", 0}, &tags)
	q.cluster.ControlKey(int16(kmsg.ShareFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		q.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ShareFetchResponse)
		for _, topic := range req.(*kmsg.ShareFetchRequest).Topics {
			for _, p := range topic.Partitions {
				if epoch, _ := protocol.CountTag(&p.UnknownTags, tagged.StateEpoch); epoch == 7 {
					fenced := []kmsg.ShareFetchResponseTopicPartition{{Partition: p.Partition, ErrorCode: kerr.FencedStateEpoch.Code}}
					resp.Topics = append(resp.Topics, kmsg.ShareFetchResponseTopic{TopicID: topic.TopicID, Partitions: fenced})
				}
			}
		}
		return resp, nil, true
	})
	if _, err := m.Receive(t.Context(), 1, 0); !errors.Is(err, errRetired) {
		t.Errorf("the member goes on: %v", err)
	}
}
