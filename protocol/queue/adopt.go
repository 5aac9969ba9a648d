package queue

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// ErrNoOwners means that the brokers keep no owners: they do not enforce ACLs, or run an earlier
// release.
var ErrNoOwners = errors.New("the brokers keep no owners of groups")

// Adopt makes the client's user the owner of a share group's hold on a topic, and of the group's
// dead-letter topic. From then on the brokers keep the topic's messages for the group, and write its
// dead letters, with the rights of that user. Adopt returns the dead-letter topic, or "" if the
// group has none.
//
// Errors: *NotFoundError, *GroupError if the group does not read the topic, ErrNoOwners.
func (q *Queues) Adopt(ctx context.Context, group, topic string) (deadLetters string, err error) {
	if _, err := q.topic(ctx, topic); err != nil {
		return "", err
	}
	described, err := q.Describe(ctx, group)
	if err != nil {
		return "", err
	}
	if len(shareGroups(described).of(topic)) == 0 {
		all, err := q.shareGroups(ctx, topic)
		if err != nil {
			return "", err
		}
		return "", &GroupError{Queue: topic, Group: group, Groups: all.of(topic)}
	}
	if err := q.AdoptHold(ctx, group, topic); err != nil {
		return "", err
	}
	topics, err := q.deadLetterTopics(ctx, group)
	return topics[group], err
}

// AdoptHold is Adopt for a group of any type. It does not check that the group reads the topic.
func (q *Queues) AdoptHold(ctx context.Context, group, topic string) error {
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	resource.UnknownTags.Set(tagged.Adopt, []byte(topic))
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, q.client, req)
	adopted := false
	if err == nil && len(resp.Resources) == 1 {
		answer := &resp.Resources[0]
		err = kafkaerr.FromCode(answer.ErrorCode, answer.ErrorMessage)
		adopted = protocol.HasTag(&answer.UnknownTags, tagged.Adopted)
	}
	if err != nil {
		return fmt.Errorf("adopt group %s: %w", group, err)
	}
	if !adopted {
		return ErrNoOwners
	}
	return nil
}
