package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/explained"
	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/acl"
)

// Initial are the topics, queues and schedules that a cluster has from its start on.
type Initial struct {
	Topics    []Topic
	Queues    []queue.Spec
	Schedules []queue.Schedule
}

// Topic describes a topic to create. The cluster's defaults apply to numbers that are not positive.
type Topic struct {
	Name       string
	Partitions int32
	Replicas   int16 // of each partition
	Configs    map[string]string
}

// request returns the request that creates the topic.
func (t *Topic) request(validateOnly bool) *kmsg.CreateTopicsRequest {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = t.Name, -1, -1
	if t.Partitions > 0 {
		topic.NumPartitions = t.Partitions
	}
	if t.Replicas > 0 {
		topic.ReplicationFactor = t.Replicas
	}
	for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
		value := t.Configs[name]
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly, req.TimeoutMillis = append(req.Topics, topic), validateOnly, int32(leaderWait.Milliseconds())
	return req
}

// create creates the topic, unless it exists.
func (t *Topic) create(ctx context.Context, client kmsg.Requestor, validateOnly bool) error {
	resp, err := t.request(validateOnly).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	answer := resp.Topics[0]
	err = kerr.ErrorForCode(answer.ErrorCode)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return nil
	case err != nil && answer.ErrorMessage != nil:
		return &explained.Error{Err: err, Text: *answer.ErrorMessage}
	}
	return err
}

// StartWith makes Run create the topics and queues that do not exist, before it lets clients in.
// Otherwise the first client could create a topic of that name with other configs. Existing ones
// are not changed. Several brokers may start with the same ones. Call it before Run.
func (s *Server) StartWith(i Initial) { s.stage.initial = i }

// createInitial creates the topics and queues of StartWith. It tries until it succeeds, a request
// is refused, or ctx ends.
func (s *Server) createInitial(ctx context.Context) {
	defer close(s.stage.hasInitial)
	if len(s.stage.initial.Topics)+len(s.stage.initial.Queues)+len(s.stage.initial.Schedules) == 0 || s.controller.WaitRegistered(ctx) != nil {
		return
	}
	client := s.Client(s.self())
	queues := queue.New(client)
	for _, t := range s.stage.initial.Topics {
		s.insist(ctx, t.Name, func() error {
			if s.Image().TopicsByName[t.Name] != nil {
				return nil
			}
			return t.create(ctx, client, false)
		})
	}
	for _, spec := range s.stage.initial.Queues {
		s.insist(ctx, spec.Name, func() error { return createQueue(ctx, queues, spec) })
	}
	for _, schedule := range s.stage.initial.Schedules {
		s.insist(ctx, schedule.Name, func() error { return s.createSchedule(ctx, queues, schedule) })
	}
}

// createQueue creates a queue, or those of its groups that do not exist: an earlier start may have
// ended half-way.
func createQueue(ctx context.Context, queues *queue.Queues, spec queue.Spec) error {
	if len(spec.Groups) == 0 {
		spec.Groups = []string{spec.Name}
	}
	err := queues.Exists(ctx, spec.Name)
	if _, missing := errors.AsType[*queue.NotFoundError](err); !missing {
		var lacking []string
		for _, group := range spec.Groups {
			if err == nil {
				err = queues.Reads(ctx, group, spec.Name)
			}
			if _, lacks := errors.AsType[*queue.GroupError](err); lacks {
				lacking, err = append(lacking, group), nil
			}
		}
		if err != nil || len(lacking) == 0 {
			return err
		}
		spec.Groups = lacking
	}
	spec.IfNotExists = true // another node may create it at the same time
	_, err = queues.Create(ctx, spec)
	return err
}

// insist repeats a creation that fails for a reason that may pass. One of them is that fewer
// brokers have joined the cluster than a topic needs.
func (s *Server) insist(ctx context.Context, name string, create func() error) {
	for warned := false; ctx.Err() == nil; timers.Sleep(ctx, time.Second) {
		err := create()
		switch {
		case err == nil || ctx.Err() != nil:
			return
		case !queue.Temporary(err) && !errors.Is(err, kerr.InvalidReplicationFactor):
			s.logger.Error("cannot create a topic, queue or schedule of the configuration", "name", name, "err", err)
			return
		case !warned:
			s.logger.Warn("cannot create a topic, queue or schedule of the configuration yet, trying again", "name", name, "err", err)
			warned = true
		}
	}
}

// self returns the caller of the server's own requests: the first super user, if there is one.
func (s *Server) self() access.Caller {
	caller := access.Caller{Principal: acl.Anonymous, Host: "/127.0.0.1", ClientID: "balsa-server"}
	if len(s.config.SuperUsers) > 0 {
		if superUser, err := acl.ParsePrincipal(s.config.SuperUsers[0]); err == nil { // validated by config
			caller.Principal = superUser
		}
	}
	return caller
}
