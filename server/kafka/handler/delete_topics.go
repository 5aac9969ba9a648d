package handler

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// strictDeleteTopics is the first version of DeleteTopics whose clients know
// THROTTLING_QUOTA_EXCEEDED.
const strictDeleteTopics = 5

// deleteTopics answers DeleteTopics.
func (b *Broker) deleteTopics(ctx context.Context, r *Request, req *kmsg.DeleteTopicsRequest) kmsg.Response {
	if err := b.admitDeletedGroups(r, req); err != nil {
		return refuseDeletion(req, errorCode(err), errorMessage(err))
	}
	m := b.mutations(r, req.Version >= strictDeleteTopics, false)
	img := b.Metadata.Image()
	limited := *req
	limited.TopicNames, limited.Topics = nil, nil
	var refused []kmsg.DeleteTopicsResponseTopic
	refuse := func(name *string, id metadata.TopicID) {
		t := kmsg.NewDeleteTopicsResponseTopic()
		t.Topic, t.TopicID = name, id
		t.ErrorCode, t.ErrorMessage = overQuota()
		refused = append(refused, t)
	}
	for i, name := range req.TopicNames {
		if m.admit(deletedPartitions(img, &name, metadata.TopicID{})) {
			limited.TopicNames = append(limited.TopicNames, name)
		} else {
			refuse(&req.TopicNames[i], metadata.TopicID{})
		}
	}
	for _, t := range req.Topics {
		if m.admit(deletedPartitions(img, t.Topic, t.TopicID)) {
			limited.Topics = append(limited.Topics, t)
		} else {
			refuse(t.Topic, t.TopicID)
		}
	}
	resp := b.deleteAdmitted(ctx, r, &limited)
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.ErrorCode != 0 {
			m.refund(deletedPartitions(img, t.Topic, t.TopicID))
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	resp.ThrottleMillis = m.throttle(resp.ThrottleMillis)
	return resp
}

// admitDeletedGroups checks the rights for tagged.Groups: those that separate requests would need.
func (b *Broker) admitDeletedGroups(r *Request, req *kmsg.DeleteTopicsRequest) error {
	for i := range req.Topics {
		named := queueing.ParseDeletedGroups(protocol.BytesTag(&req.Topics[i].UnknownTags, tagged.Groups))
		topic := *cmp.Or(req.Topics[i].Topic, new(""))
		for j, group := range slices.Concat(named.Own, named.Others) {
			if err := b.admitDeletedGroup(r, topic, group, j < len(named.Own)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *Broker) admitDeletedGroup(r *Request, topic, group string, own bool) error {
	needed := []kmsg.ACLOperation{kmsg.ACLOperationAlterConfigs}
	if own {
		needed = append(needed, kmsg.ACLOperationDelete)
	}
	for _, op := range needed {
		if !r.Rights.Need(op, kmsg.ACLResourceTypeGroup, group) {
			return kafkaErrorf(kerr.GroupAuthorizationFailed, "This needs %s on group %.250s.", op, group)
		}
	}
	if !own || b.Owners == nil {
		return nil
	}
	if refused := b.Owners.Rule().DeleteWithQueue(b.asOwner(r), group, topic); refused != nil {
		audit(r, refused)
		return kafkaErrorf(kerr.TopicAuthorizationFailed, "%v", refused)
	}
	return nil
}

// deletedPartitions returns the number of partitions of a topic, by name or id.
func deletedPartitions(img *metadata.Image, name *string, id metadata.TopicID) int {
	t := img.TopicByClientID(id)
	if name != nil {
		t = img.Topic(*name)
	}
	if t == nil {
		return 0
	}
	return len(t.Partitions)
}

// deleteAdmitted has the controller delete the topics that the quota admitted.
func (b *Broker) deleteAdmitted(
	ctx context.Context, r *Request, req *kmsg.DeleteTopicsRequest,
) *kmsg.DeleteTopicsResponse {
	resp, err := control[*kmsg.DeleteTopicsResponse](ctx, b, r.Caller.Principal, req, req.TimeoutMillis)
	if err == nil {
		return resp
	}
	code, message := controlError(err)
	return refuseDeletion(req, code, message)
}

func refuseDeletion(req *kmsg.DeleteTopicsRequest, code int16, message *string) *kmsg.DeleteTopicsResponse {
	resp := newResponse[*kmsg.DeleteTopicsResponse](req)
	resp.Topics = make([]kmsg.DeleteTopicsResponseTopic, 0, len(req.TopicNames)+len(req.Topics))
	failed := kmsg.NewDeleteTopicsResponseTopic()
	failed.ErrorCode, failed.ErrorMessage = code, message
	for i := range req.TopicNames {
		failed.Topic = &req.TopicNames[i]
		resp.Topics = append(resp.Topics, failed)
	}
	for _, t := range req.Topics {
		failed.Topic, failed.TopicID = t.Topic, t.TopicID
		resp.Topics = append(resp.Topics, failed)
	}
	return resp
}
