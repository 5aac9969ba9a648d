package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/kafkaerr"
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
		return &kafkaerr.Error{Err: err, Text: *answer.ErrorMessage}
	}
	return err
}

// StartWith makes Run create the topics, queues and schedules that do not exist, before it lets clients
// in. Otherwise the first client could create a topic of that name with other configs. Existing ones
// are not changed: each difference is logged as a warning. Several brokers may start with the same
// ones. Call it before Run.
//
// Run fails with a *queue.NotFoundError or a *queue.NotQueueError if a new schedule has no queue.
func (s *Server) StartWith(i Initial) { s.stage.initial = i }

// startup compares the cluster with Initial, and creates the missing things. Only createInitial
// uses it.
type startup struct {
	*Server

	initial *Initial
	names   []configured   // of initial
	history initialHistory // nil if the configuration has never named anything
	queues  *queue.Queues
}

// createInitial creates the things of StartWith. It tries until it succeeds, a request is refused, or
// ctx ends.
func (s *Server) createInitial(ctx context.Context) {
	defer close(s.stage.hasInitial)
	start := &startup{Server: s, initial: &s.stage.initial, names: s.stage.initial.names(), history: s.readHistory()}
	if len(start.names)+len(start.history) == 0 || s.controller.WaitRegistered(ctx) != nil {
		return
	}
	if s.stage.mistake = start.checkSchedules(); s.stage.mistake != nil {
		return
	}
	start.queues = queue.New(s.Client(s.self()))
	start.run(ctx)
}

func (s *startup) run(ctx context.Context) {
	before, client := s.Image(), s.Client(s.self())
	for _, t := range s.initial.Topics {
		s.insist(ctx, t.Name, func() error {
			if found := s.Image().TopicsByName[t.Name]; found != nil {
				s.compareTopic(&t, found)
				return nil
			}
			err := t.create(ctx, client, false)
			if err == nil {
				s.noteCreation(configured{Kind: topicKind, Name: t.Name})
			}
			return err
		})
	}
	var existing []queue.Spec
	for _, spec := range s.initial.Queues {
		s.insist(ctx, spec.Name, func() error { return s.createQueue(ctx, spec) })
		if s.resolver.IsQueue(before, spec.Name) {
			existing = append(existing, spec)
		}
	}
	for _, wanted := range s.initial.Schedules {
		s.insist(ctx, wanted.Name, func() error { return s.createSchedule(ctx, &wanted) })
	}
	for _, spec := range existing {
		if err := s.compareQueue(ctx, &spec); err != nil && ctx.Err() == nil {
			s.logger.Warn("cannot compare a queue with the configuration", "queue", spec.Name, "err", err)
		}
	}
	if ctx.Err() != nil {
		return
	}
	s.warnOfDropped(func(group, name string) bool {
		_, lacks := errors.AsType[*queue.GroupError](s.queues.Reads(ctx, group, name))
		return !lacks
	})
	s.writeHistory()
}

func groupsOf(spec *queue.Spec) []string {
	if len(spec.Groups) == 0 {
		return []string{spec.Name}
	}
	return spec.Groups
}

// createQueue creates a queue, or those of its groups that do not exist: an earlier start may have
// ended half-way.
func (s *startup) createQueue(ctx context.Context, spec queue.Spec) error {
	spec.Groups = groupsOf(&spec)
	created := []configured{{Kind: queueKind, Name: spec.Name}}
	err := s.queues.Exists(ctx, spec.Name)
	if _, missing := errors.AsType[*queue.NotFoundError](err); !missing {
		var lacking []string
		created = nil
		for _, group := range spec.Groups {
			if err == nil {
				err = s.queues.Reads(ctx, group, spec.Name)
			}
			if _, lacks := errors.AsType[*queue.GroupError](err); lacks {
				lacking, err = append(lacking, group), nil
				created = append(created, configured{groupKind, group, spec.Name})
			}
		}
		if err != nil || len(lacking) == 0 {
			return err
		}
		spec.Groups = lacking
	}
	spec.IfNotExists = true // another node may create it at the same time
	if _, err = s.queues.Create(ctx, spec); err != nil {
		return err
	}
	for _, c := range created {
		s.noteCreation(c)
	}
	return nil
}

// initialMistake returns the mistake that createInitial has found in the configuration, or nil.
func (s *Server) initialMistake() error {
	select {
	case <-s.stage.hasInitial:
		return s.stage.mistake
	default: // it looks for mistakes before it waits for anything
		return nil
	}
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
