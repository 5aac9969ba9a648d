package queue

import (
	"context"
	"encoding/json/v2"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// topology says how share groups connect the topics.
type topology struct {
	groups      shareGroups
	deadLetters map[string]string   // topics, by group
	subscribed  map[string][]string // topics, by queue
}

// letterTopics returns the topics that hold the dead letters of groups, also behind exchanges. They are
// sorted.
func (t topology) letterTopics(groups ...string) []string {
	topics := distinct(t.deadLetters, groups)
	for _, group := range groups {
		topics = append(topics, t.groups[group].deadLetters().targets()...)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// topology reads the part around some queues, or all of it if none is named. The part has the groups of
// the queues, those of their dead-letter topics, and some that send dead letters to any of these topics.
func (q *Queues) topology(ctx context.Context, queues ...string) (t topology, err error) {
	if t.groups, err = q.shareGroups(ctx, queues...); err != nil {
		return t, err
	}
	if t.deadLetters, err = q.allDeadLetterTopics(ctx, t.groups); err != nil {
		return t, err
	}
	if t.subscribed, err = q.subscribed(ctx, t.groups); err != nil || len(queues) == 0 {
		return t, err
	}
	more, err := q.neighbours(ctx, t, queues)
	if err != nil {
		return t, err
	}
	maps.Copy(t.groups, more)
	routes, err := q.allDeadLetterTopics(ctx, more)
	maps.Copy(t.deadLetters, routes)
	return t, err
}

// neighbours returns the groups around some queues that t lacks. A few senders of a topic are enough to
// tell that it is shared, so the cost does not grow with their number.
func (q *Queues) neighbours(ctx context.Context, t topology, queues []string) (shareGroups, error) {
	var letterTopics []string
	for _, queue := range queues {
		letterTopics = append(letterTopics, t.letterTopics(t.groups.of(queue)...)...)
	}
	slices.Sort(letterTopics)
	letterTopics = slices.Compact(letterTopics)
	found := shareGroups{}
	if len(letterTopics) > 0 {
		var err error
		if found, err = q.shareGroups(ctx, letterTopics...); err != nil {
			return nil, err
		}
	}
	senders, err := q.someSenders(ctx, slices.Concat(queues, letterTopics))
	if err != nil {
		return nil, err
	}
	known := func(group string) bool { return t.groups[group] != nil || found[group] != nil }
	described, err := q.describeListed(ctx, slices.DeleteFunc(senders, known))
	for group, states := range described {
		if len(states) > 0 { // otherwise only its configs are left
			found[group] = states
		}
	}
	maps.DeleteFunc(found, func(group string, _ States) bool { return t.groups[group] != nil })
	return found, err
}

// someSenders returns up to queueing.MaxSources groups for each topic that send their dead letters to it.
// A broker that does not tell them does not filter the list of groups either.
func (q *Queues) someSenders(ctx context.Context, topics []string) (groups []string, _ error) {
	req := kmsg.NewPtrMetadataRequest()
	req.UnknownTags.Set(tagged.Sources, nil)
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := q.metadata(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		var sources queueing.Sources
		if json.Unmarshal(protocol.BytesTag(&t.UnknownTags, tagged.Sources), &sources, jsonform.Lenient) == nil {
			groups = slices.Concat(groups, sources.Queues, sources.Groups)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}
