package handler

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
	"balsa/server/queue/share"
	"balsa/server/stats/history"
)

// addActivity answers the queueing.ActivityRequest of a request, if it has one.
func (b *Broker) addActivity(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	if b.History == nil || !protocol.HasTag(tags, tagged.Activity) {
		return
	}
	q, err := queueing.ParseActivityRequest(protocol.BytesTag(tags, tagged.Activity))
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr(err.Error())
		return
	}
	hidden := func(topic string) bool {
		return !r.Rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
	}
	for i, s := range q.Subjects {
		if slices.ContainsFunc(s.Topics, hidden) ||
			s.Group != "" && !r.Rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, s.Group) {
			q.Subjects[i] = queueing.Subject{} // it looks like a topic that does not exist
		}
	}
	resp.UnknownTags.Set(tagged.Activity, wire.Append(nil, b.History.Answer(ctx, q)))
}

// offsetCommit answers OffsetCommit.
func (b *Broker) offsetCommit(ctx context.Context, r *Request) Reply {
	if req, _ := r.Body.(*kmsg.OffsetCommitRequest); req.Generation < 0 {
		b.History.CommittedWithoutMember(req.Group, bounds.Caller(r.Caller.Principal))
	}
	return b.coordinate(ctx, r)
}

// visit describes the sender of a request as a worker.
func (r *Request) visit(group, member string, topic metadata.TopicID) history.Visit {
	return history.Visit{
		Group: group, Member: member, Topic: topic,
		Client: r.Client.ID, Host: r.Client.Host, User: bounds.Caller(r.Caller.Principal),
	}
}

// isDetachedWorker reports whether a member may work without a session. The members of front ends
// are no workers: the console only moves messages, and package sqs reports its own callers.
func (r *Request) isDetachedWorker(member string) bool {
	return !r.session.direct && share.Detached(member)
}

// noteWorker tells the history about the fetch of a detached member.
func (f *shareFetching) noteWorker() {
	if !f.request.isDetachedWorker(f.member) {
		return
	}
	f.acks.noteWorker(f.request)
	var last metadata.TopicID
	for i := range f.results {
		r := &f.results[i]
		if r.replica != nil && r.topicID != last {
			last = r.topicID
			f.broker.History.Asked(f.request.visit(f.group, f.member, r.topicID), 0)
		}
		if len(r.response.Acquired) > 0 {
			lock := time.Duration(f.broker.shareLockMillis(f.group, f.lock)) * time.Millisecond
			f.broker.History.Holds(f.request.visit(f.group, f.member, r.topicID), lock)
		}
	}
}

// noteWorker tells the history about the acknowledgements of a detached member.
func (a *acknowledging) noteWorker(r *Request) {
	if !r.isDetachedWorker(a.member) {
		return
	}
	for i := range a.partitions {
		switch p := &a.partitions[i]; {
		case p.err != nil:
		case a.renew:
			lock := time.Duration(a.broker.shareLockMillis(a.group, a.lock)) * time.Millisecond
			a.broker.History.Holds(r.visit(a.group, a.member, p.topicID), lock)
		default:
			a.broker.History.Acknowledged(r.visit(a.group, a.member, p.topicID))
		}
	}
}

// Workers returns the members of some groups that have a share session on a connection, once for
// each topic that they fetch.
func (d *Dispatcher) Workers(groups map[string]bool) (all []history.Visit) {
	image, cache := d.broker.Metadata.Image(), d.broker.shareSessionCache
	cache.mu.Lock()
	defer cache.mu.Unlock()
	for key, sessions := range cache.sessions {
		for _, s := range sessions {
			if groups[key.group] && !s.owner.direct {
				all = s.appendVisits(all, image)
			}
		}
	}
	return all
}

func (s *shareSession) appendVisits(all []history.Visit, image *metadata.Image) []history.Visit {
	var last *metadata.Topic
	for _, p := range s.order {
		t := image.TopicByClientID(p.Topic)
		if t != nil && t != last && p.lastError != kerr.TopicAuthorizationFailed.Code {
			last = t
			all = append(all, history.Visit{
				Group: s.group, Member: s.member, Topic: t.ID, Client: s.client.ID, Host: s.client.Host,
			})
		}
	}
	return all
}
