package handler

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/access/ownership"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// asOwner returns the caller of a request as an owner. b.Owners must not be nil.
func (b *Broker) asOwner(r *Request) owner.Owner {
	return b.Owners.Caller(r.Caller.Principal, r.Caller.Host)
}

// audit notes a refusal of package ownership for the audit log and for doubtsRefusal.
func audit(r *Request, refused *ownership.Refusal) {
	r.refusedByOwners = true
	r.Rights.Need(refused.Operation, kmsg.ACLResourceTypeTopic, refused.Topic)
}

// holding adapts the handler of a request that can make a group hold topics. It first stores the
// caller as the owner of new holds.
func holding(answer answerer) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		if b.Owners == nil {
			return answer(b, ctx, r)
		}
		r.work.pause() // it may wait for the controller
		use, id, topics := heldBy(b.Metadata.Image(), r.Body)
		err := b.Owners.Hold(ctx, b.asOwner(r), use, id, topics)
		if err == nil {
			return answer(b, ctx, r)
		}
		code, _ := errors.AsType[*kerr.Error](err)
		if refused, ok := errors.AsType[*ownership.Refusal](err); ok {
			audit(r, refused)
			code = kerr.TopicAuthorizationFailed
		}
		resp := parts.Refuse(r.Body, code)
		if heartbeat, ok := resp.(*kmsg.ShareGroupHeartbeatResponse); ok {
			heartbeat.ErrorMessage = errorMessage(err)
		}
		return Reply{Message: resp}
	}
}

// heldBy returns the group of a request, and the topics that the group holds after it.
func heldBy(img *metadata.Image, request kmsg.Request) (use ownership.Use, group string, topics []string) {
	switch req := request.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		if req.MemberEpoch >= 0 { // it does not leave
			topics = req.SubscribedTopicNames
		}
		return ownership.Subscribe, req.GroupID, topics
	case *kmsg.AlterShareGroupOffsetsRequest:
		for _, t := range req.Topics {
			topics = append(topics, t.Topic)
		}
		return ownership.Reset, req.GroupID, topics
	case *kmsg.OffsetCommitRequest:
		for _, t := range req.Topics {
			if known := img.TopicByClientID(t.TopicID); known != nil {
				t.Topic = known.Name
			}
			topics = append(topics, t.Topic)
		}
		group = req.Group
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range req.Topics {
			if known := img.TopicByClientID(t.TopicID); known != nil {
				t.Topic = known.Name
			}
			topics = append(topics, t.Topic)
		}
		group = req.Group
	}
	return ownership.Commit, group, topics
}

// working adapts the handler of ShareFetch. It notes the caller as a worker of the group's holds.
func working(answer answerer) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		if req, _ := r.Body.(*kmsg.ShareFetchRequest); b.Owners != nil && req.GroupID != nil {
			img, by := b.Metadata.Image(), b.asOwner(r)
			for i := range req.Topics {
				if t := img.TopicByClientID(req.Topics[i].TopicID); t != nil {
					b.Owners.Work(by, *req.GroupID, t.Name)
				}
			}
		}
		return answer(b, ctx, r)
	}
}
