package handler

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/stats/history"
)

// maxStatesQuery bounds the value of tagged.WantStates. JSON writes a byte of the group's id
// in up to six.
const maxStatesQuery = 6*protocol.MaxString + 100

// answerQueueTags answers the tagged fields by which clients of queues ask the leader of one
// partition.
func (b *Broker) answerQueueTags(r *Request, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	if req.UnknownTags.Len() == 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return
	}
	topic, p := resp.Topics[0].Topic, &resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return
	}
	replica, err := b.namedReplica(b.Metadata.Image(), topic, p.Partition)
	if err != nil {
		p.ErrorCode = errorCode(err)
		return
	}
	inspector := replica.Inspector()
	if inspector == nil {
		return
	}
	if producer, _ := protocol.CountTag(&req.UnknownTags, tagged.WantLastTick); schedule.IsProducer(producer) {
		last, _ := inspector.LastTick(producer)
		protocol.SetCountTag(&p.UnknownTags, tagged.LastTick, max(last.UnixMilli(), 0))
	}
	if query := protocol.BytesTag(&req.UnknownTags, tagged.WantStates); query != nil {
		states, err := b.messageStates(r.Rights, topic, inspector, query)
		if p.ErrorCode = errorCode(err); err == nil {
			p.UnknownTags.Set(tagged.States, states)
		}
	}
}

// messageStates returns the value of tagged.States. It needs the right to read the topic,
// because the errors of workers may quote the records.
func (b *Broker) messageStates(
	rights *access.Rights, topic string, inspector QueueInspector, query []byte,
) ([]byte, error) {
	var q queueing.StateQuery
	switch {
	case len(query) > maxStatesQuery || json.Unmarshal(query, &q, jsonform.Lenient) != nil:
		return nil, kerr.InvalidRequest
	case !rights.Need(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, topic):
		return nil, kerr.TopicAuthorizationFailed
	case !rights.Need(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, q.Group):
		return nil, kerr.GroupAuthorizationFailed
	}
	states, err := inspector.States(q)
	if err != nil {
		return nil, err
	}
	b.nameHolders(q.Group, states.Runs)
	return json.Marshal(states, jsonform.Stable)
}

// nameHolders replaces member ids by names for people. A few characters of the id tell the workers
// of one host apart. A new leader knows only those, until the worker's next request.
func (b *Broker) nameHolders(group string, runs []queueing.StateRun) {
	detached := sync.OnceValue(func() map[string]history.Visit { return b.History.Holders(group) })
	for i := range runs {
		member := runs[i].Holder
		if member == "" {
			continue
		}
		client, known := b.shareSessionCache.clientOf(shareKey{group, member})
		if !known && b.PushedTo != nil {
			client, known = b.PushedTo(group, member)
		}
		if !known {
			visit, holds := detached()[member]
			client, known = Client{ID: visit.Client, Host: visit.Host}, holds
		}
		name := "a worker"
		if known {
			name = fmt.Sprintf("%.64s at %s", client.ID, strings.TrimPrefix(client.Host, "/"))
		}
		runs[i].Holder = fmt.Sprintf("%s (%.8s)", name, strings.TrimPrefix(member, queueing.DetachedPrefix))
	}
}
