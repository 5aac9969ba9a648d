package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/control/initial"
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

// StartWith makes Run create the topics, queues and schedules that do not exist, before it lets clients
// in. Otherwise the first client could create a topic of that name with other configs. Existing ones
// get only the settings that keep more, and each other difference is logged as a warning.
// Several brokers may start with the same ones. Call it before Run.
//
// Run fails with a *queue.NotFoundError or a *queue.NotQueueError if a new schedule has no queue.
func (s *Server) StartWith(i Initial) { s.stage.initial = i }

// createInitial creates the things of StartWith.
func (s *Server) createInitial(ctx context.Context) {
	defer close(s.stage.hasInitial)
	select {
	case <-s.stage.joined: // or it would warn of the differences that keepMore removes
		s.stage.mistake = initial.Create(ctx, s.wanted(), s.initialConfig())
	case <-ctx.Done():
	}
}

// keepMore lets the existing things of StartWith keep as much as that asks for.
func (s *Server) keepMore(ctx context.Context) error {
	return initial.KeepMore(ctx, s.wanted(), s.initialConfig(), asNode(s.controller.Do))
}

func (s *Server) wanted() *initial.Wanted {
	wanted := &initial.Wanted{Queues: s.stage.initial.Queues, Schedules: s.stage.initial.Schedules}
	for _, t := range s.stage.initial.Topics {
		wanted.Topics = append(wanted.Topics, initial.Topic(t))
	}
	return wanted
}

func (s *Server) initialConfig() initial.Config {
	client := s.Client(s.self())
	return initial.Config{
		Image: s.Image, Resolver: s.resolver,
		Client: client, Queues: queue.New(client), FS: s.platform.FS, DataDir: s.config.DataDir, Logger: s.logger,
	}
}

// definitionsWait bounds how long config.AMQPDefinitions keep clients out.
const definitionsWait = time.Minute

// loadDefinitions imports config.AMQPDefinitions. The queues of StartWith come first, because an import
// can bind them, but they cannot be created over a declared queue.
func (s *Server) loadDefinitions(ctx context.Context) {
	tried := sync.OnceFunc(func() { close(s.stage.triedDefinitions) })
	defer tried()
	if s.stage.definitions == nil {
		return
	}
	select {
	case <-s.stage.joined:
		await(ctx, s.stage.hasInitial)
		initial.LoadDefinitions(ctx, s.stage.definitions, s.initialConfig(), tried)
	case <-ctx.Done():
	}
}

// awaitDefinitions keeps clients out, who would find no exchange, or declare a queue without its policy.
func (s *Server) awaitDefinitions(ctx context.Context) {
	select {
	case <-s.stage.triedDefinitions:
	case <-time.After(definitionsWait):
		s.logger.Warn("letting clients in while the AMQP definitions are still being loaded")
	case <-ctx.Done():
	}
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

// self returns the caller of the server's own requests: the first super user, if there is one.
func (s *Server) self() access.Caller {
	caller := access.Caller{Principal: acl.Anonymous, Host: "/127.0.0.1", ClientID: "balsa-server"}
	inEffect := s.resolver.SuperUsers(s.Image())
	for _, name := range slices.Concat(s.config.SuperUsers, inEffect) {
		if superUser, err := acl.ParsePrincipal(name); err == nil && slices.Contains(inEffect, name) {
			caller.Principal = superUser
			break
		}
	}
	return caller
}
