package coordinator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/protocol/rules/mirroring"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

const (
	// maxTopicsTasks bounds the tasks of a shard that run at the same time. A task creates the
	// internal topics of one application.
	maxTopicsTasks = 4
	// createTopicsTimeout bounds one attempt to create the topics.
	createTopicsTimeout = 10 * time.Second
	// createTopicsVersion is the version of the CreateTopics request.
	createTopicsVersion = 7
)

// startTopicsTasks starts waiting tasks, up to maxTopicsTasks. Each runs on its own goroutine. It
// ends soon after this node stops coordinating the shard, and close waits for it. The caller holds
// s.mu.
func (s *shard) startTopicsTasks() {
	for len(s.topicsTasks) > 0 && s.runningTopicsTasks < maxTopicsTasks {
		t, leader, term := s.topicsTasks[0], s.leader, s.term
		s.topicsTasks = s.topicsTasks[1:]
		s.runningTopicsTasks++
		s.tasks.Go(func() {
			failed := s.config.createTopics(term, t)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.runningTopicsTasks--
			if s.leader == leader {
				leader.TopicsCreated(time.Now(), t, failed)
				s.collectAndWake()
			}
			s.startTopicsTasks()
		})
	}
}

// createTopics creates the topics of a task. It returns the error messages of those that failed, by
// name.
func (c Config) createTopics(ctx context.Context, t *group.TopicsTask) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, createTopicsTimeout)
	defer cancel()
	req := createRequest(t)
	answer, err := c.CreateTopics(ctx, req)
	created, ok := answer.(*kmsg.CreateTopicsResponse)
	failed := map[string]string{}
	if err != nil || !ok {
		if err == nil {
			err = errors.New("no answer to CreateTopics")
		}
		for _, topic := range req.Topics {
			failed[topic.Topic] = err.Error()
		}
	} else {
		for _, topic := range created.Topics {
			err := kerr.ErrorForCode(topic.ErrorCode)
			switch {
			case err == nil || errors.Is(err, kerr.TopicAlreadyExists):
			case topic.ErrorMessage != nil:
				failed[topic.Topic] = *topic.ErrorMessage
			default:
				failed[topic.Topic] = err.Error()
			}
		}
	}
	if len(failed) > 0 {
		c.Logger.Warn("cannot create the internal topics of a streams application", "group", t.Group, "errors", failed)
	}
	return failed
}

func createRequest(t *group.TopicsTask) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = createTopicsVersion, int32(createTopicsTimeout.Milliseconds())
	for _, internal := range t.Topics {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = internal.Name, internal.Partitions, internal.ReplicationFactor
		if topic.ReplicationFactor == 0 {
			topic.ReplicationFactor = -1
		}
		for _, name := range slices.Sorted(maps.Keys(internal.Configs)) {
			if name == metadata.ConfigRestore || mirroring.IsConfig(name) {
				continue // it needs a right that nobody has checked
			}
			config := kmsg.NewCreateTopicsRequestTopicConfig()
			config.Name, config.Value = name, kmsg.StringPtr(internal.Configs[name])
			topic.Configs = append(topic.Configs, config)
		}
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// handleStreams answers the requests about streams groups.
func (h *Host) handleStreams(ctx context.Context, client group.Client, req kmsg.Request) kmsg.Response {
	if h.config.CreateTopics == nil {
		return parts.Refuse(req, kerr.UnsupportedVersion)
	}
	if describe, ok := req.(*kmsg.StreamsGroupDescribeRequest); ok {
		return askEach(req, describe.Groups, h.groupAsker(ctx, client))
	}
	return h.askGroup(ctx, client, req.(*kmsg.StreamsGroupHeartbeatRequest).Group, req)
}
