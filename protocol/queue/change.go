package queue

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"balsa/protocol/rules/queueing"
)

// Change has new values for settings of a queue.
type Change struct {
	Queue string
	Group string // whose settings change; empty: the one with the queue's name
	// Values are by Setting.Name, in the form of Setting.Value. An empty one is the default, or in a
	// queue that AMQP has declared, the value of its argument or policy.
	Values       map[string]string
	ValidateOnly bool
}

// SettingError means that a Change has an unknown setting, or a value that cannot be read.
type SettingError struct {
	Setting string
	Err     error
}

func (e *SettingError) Error() string { return e.Setting + ": " + e.Err.Error() }

// Unwrap returns the mistake in the value.
func (e *SettingError) Unwrap() error { return e.Err }

// Change changes settings while workers run, and returns those that differ from the present ones.
// It creates a missing dead-letter topic. The brokers check all values before the first is set.
// Errors: *NotFoundError, *NotQueueError, *GroupError, *SettingError, *ConfigError, *PartialError.
func (q *Queues) Change(ctx context.Context, change Change) ([]Difference, error) {
	change.Group = cmp.Or(change.Group, change.Queue)
	t, err := q.queue(ctx, change.Queue)
	if err != nil {
		return nil, err
	}
	e := &edit{queues: q, queue: t, group: change.Group, left: maps.Clone(change.Values)}
	if err := e.plan(ctx); err != nil {
		return nil, err
	}
	if err := e.apply(ctx, true); err != nil || change.ValidateOnly {
		return e.differences, err
	}
	if err := e.apply(ctx, false); err != nil {
		return nil, &PartialError{err}
	}
	return e.differences, nil
}

// edit is one call of Change.
type edit struct {
	queues      *Queues
	queue       topic
	group       string
	left        map[string]string // the values that plan has not read yet
	configs     Settings          // to set
	differences []Difference
}

// plan finds the configs to set. It needs no rights on a topic or group that stays as it is.
func (e *edit) plan(ctx context.Context) error {
	if slices.ContainsFunc(topicOptions(), func(o option) bool { _, ok := e.left[o.name]; return ok }) {
		if err := e.planTopic(ctx); err != nil {
			return err
		}
	}
	if len(e.left) == 0 {
		return nil
	}
	if err := e.queues.Reads(ctx, e.group, e.queue.name); err != nil {
		return err
	}
	have, err := e.queues.groupValues(ctx, e.group)
	if err == nil {
		e.configs.Group, err = e.read(groupOptions(e.queue.name), have, e.group)
	}
	switch {
	case err != nil:
		return err
	case len(e.left) > 0:
		return &SettingError{slices.Min(slices.Collect(maps.Keys(e.left))), errors.New("there is no such setting")}
	case e.configs.Group[ConfigDeadLetters] == e.queue.name:
		return &SettingError{"dead-letters", errors.New("a queue cannot hold its own dead letters")}
	}
	return nil
}

func (e *edit) planTopic(ctx context.Context) error {
	have, err := e.queues.topicValues(ctx, e.queue.name)
	if err != nil {
		return err
	}
	set, err := e.read(topicOptions(), have, "")
	if err != nil {
		return err
	}
	if policy := have.all[ConfigCleanupPolicy]; set[ConfigRetention] != "" && !expires(policy) {
		set[ConfigCleanupPolicy] = policy + ",delete"
	}
	_, changed := set[ConfigDeduplication]
	maps.Copy(have.all, set)
	switch off := cmp.Or(have.all[ConfigDeduplication], none) == none; {
	case off && changed && have.all[ConfigUntil] == untilDone:
		return &SettingError{"deduplicate", errors.New("a unique queue needs id or content")}
	case off && set[ConfigUntil] == untilDone: // as in Spec
		set[ConfigDeduplication] = DeduplicateID
	}
	e.configs.Topic = set
	return nil
}

// read takes the values of some options out of e.left, and returns the configs that change.
func (e *edit) read(options []option, have configValues, group string) (map[string]string, error) {
	configs := map[string]string{}
	for _, o := range options {
		text, ok := e.left[o.name]
		if !ok {
			continue
		}
		delete(e.left, o.name)
		value, err := o.parse(strings.TrimSpace(text))
		if err != nil {
			return nil, &SettingError{o.name, err}
		}
		d := compare(o.config, have.origin(o.config).Value, value)
		changes := d.Have != d.Want && (value != "" || have.isSet(o.config))
		if origin, declared := have.origins[o.config]; declared {
			altered := origin.Source == queueing.FromAlter
			d.ByPolicy = origin.ByPolicy()
			if strings.TrimSpace(text) == "" { // an operator policy may hide the alteration
				value, d.Want = "", o.show(origin.Unaltered)
				configs[o.config], changes = "", altered || d.Have != d.Want
			} else { // an equal value must stay when its policy goes
				value, changes = cmp.Or(value, queueing.SettingOf(o.name).Default), d.Have != d.Want || !altered
			}
		}
		if changes {
			d.Group, d.Want, d.Applied = group, cmp.Or(d.Want, "the default"), true
			configs[o.config], e.differences = value, append(e.differences, d)
		}
	}
	return configs, nil
}

// apply creates a missing dead-letter topic, and then sets all configs at once.
func (e *edit) apply(ctx context.Context, validateOnly bool) error {
	q, name := e.queues, e.queue.name
	if letters := e.configs.Group[ConfigDeadLetters]; letters != "" {
		spec := Spec{Name: name, Partitions: int32(len(e.queue.partitions)), Replicas: int16(e.queue.replicas())}
		if e.queue.defaultReplicas {
			spec.Replicas = 0
		}
		if err := (&creation{Queues: q, spec: spec}).ensureDeadLetters(ctx, letters, validateOnly); err != nil {
			return err
		}
	}
	all := []alteration{ofGroup(e.group, e.configs.Group), ofTopic(name, e.configs.Topic)}
	return q.alter(ctx, validateOnly, withConfigs(all)...)
}
