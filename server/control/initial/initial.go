// Package initial creates the topics, queues and schedules that a node's configuration names. It changes
// existing ones only so that they keep more, because the files of the nodes differ during a rolling restart.
// It also loads definitions of RabbitMQ, whose policies replace those of the same name, as they do there.
package initial

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/server/metadata"
)

// Wanted are the topics, queues and schedules that a cluster has from its start on.
type Wanted struct {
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

const createTimeoutMs = 5000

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
	req.Topics, req.ValidateOnly, req.TimeoutMillis = append(req.Topics, topic), validateOnly, createTimeoutMs
	return req
}

// Create creates the topic, unless it exists.
func (t *Topic) Create(ctx context.Context, client kmsg.Requestor, validateOnly bool) error {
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

// Config connects Create to a node. All fields are required.
type Config struct {
	Image    func() *metadata.Image
	Resolver *metadata.Resolver
	Client   kmsg.Requestor // with the node's own rights
	Queues   *queue.Queues  // of Client
	FS       vfs.FS
	DataDir  string
	Logger   *slog.Logger
}

// startup is one call of Create.
type startup struct {
	Config

	initial *Wanted
	names   []configured // of initial
	history history      // nil if the configuration has never named anything
}

// Create creates the things that are missing, and warns of those that differ. The node must be registered.
// It tries until it succeeds, a request is refused, or ctx ends. It returns only mistakes in wanted, and
// finds these before it creates anything.
func Create(ctx context.Context, wanted *Wanted, c Config) (mistake error) {
	s := &startup{Config: c, initial: wanted, names: wanted.names()}
	s.history = s.readHistory()
	if len(s.names)+len(s.history) > 0 {
		if mistake = s.checkSchedules(); mistake == nil {
			s.run(ctx)
		}
	}
	return mistake
}

// deadLetterQueuesFirst orders queues so that none is created on the side, without its own options.
func deadLetterQueuesFirst(specs []queue.Spec) (ordered []queue.Spec) {
	added := make([]bool, len(specs))
	var add func(name string)
	add = func(name string) {
		for i := range specs {
			if specs[i].Name == name && !added[i] {
				added[i] = true
				add(cmp.Or(specs[i].DeadLetters, name+queue.DeadLetterSuffix))
				ordered = append(ordered, specs[i])
			}
		}
	}
	for i := range specs {
		add(specs[i].Name)
	}
	return ordered
}

func (s *startup) run(ctx context.Context) {
	before := s.Image()
	for _, t := range s.initial.Topics {
		s.insist(ctx, t.Name, func() error {
			if found := s.Image().Topic(t.Name); found != nil {
				s.compareTopic(&t, found)
				return nil
			}
			err := t.Create(ctx, s.Client, false)
			if err == nil {
				s.noteCreation(configured{Kind: topicKind, Name: t.Name})
			}
			return err
		})
	}
	var existing []queue.Spec
	for _, spec := range deadLetterQueuesFirst(s.initial.Queues) {
		s.insist(ctx, spec.Name, func() error { return s.createQueue(ctx, spec) })
		if s.Resolver.IsQueue(before, spec.Name) {
			existing = append(existing, spec)
		}
	}
	for _, wanted := range s.initial.Schedules {
		s.insist(ctx, wanted.Name, func() error { return s.createSchedule(ctx, &wanted) })
	}
	for _, spec := range existing {
		if err := s.compareQueue(ctx, &spec); err != nil && ctx.Err() == nil {
			s.Logger.Warn("cannot compare a queue with the configuration", "queue", spec.Name, "err", err)
		}
	}
	if ctx.Err() != nil {
		return
	}
	s.warnOfDropped(func(group, name string) bool {
		_, lacks := errors.AsType[*queue.GroupError](s.Queues.Reads(ctx, group, name))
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
	err := s.Queues.Exists(ctx, spec.Name)
	if _, missing := errors.AsType[*queue.NotFoundError](err); !missing {
		var lacking []string
		created = nil
		for _, group := range spec.Groups {
			if err == nil {
				err = s.Queues.Reads(ctx, group, spec.Name)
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
	if _, err = s.Queues.Create(ctx, spec); err != nil {
		return err
	}
	for _, c := range created {
		s.noteCreation(c)
	}
	return nil
}

// sleep pauses between two attempts. It returns false if ctx has ended.
func sleep(ctx context.Context) bool { return timers.Sleep(ctx, time.Second) }

// insist repeats a creation that fails for a reason that may pass. One of them is that fewer
// brokers have joined the cluster than a topic needs.
func (s *startup) insist(ctx context.Context, name string, create func() error) {
	for warned := false; ctx.Err() == nil; sleep(ctx) {
		err := create()
		switch {
		case err == nil || ctx.Err() != nil:
			return
		case !queue.Temporary(err) && !errors.Is(err, kerr.InvalidReplicationFactor):
			s.Logger.Error("cannot create a topic, queue or schedule of the configuration", "name", name, "err", err)
			return
		case !warned:
			s.Logger.Warn("cannot create a topic, queue or schedule of the configuration yet, trying again",
				"name", name, "err", err)
			warned = true
		}
	}
}
