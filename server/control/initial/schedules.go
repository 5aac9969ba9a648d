package initial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/safetext"
	"balsa/protocol/queue"
	"balsa/protocol/rules/schedule"
)

// checkSchedules returns an error if a new schedule of the configuration names a queue that neither the
// configuration nor the cluster has. A schedule that has existed is no mistake: somebody has deleted
// its queue, and that must not keep a node from starting.
func (s *startup) checkSchedules() error {
	image := s.Image()
	for _, wanted := range s.initial.Schedules {
		if s.history.has(configured{scheduleKind, wanted.Name, wanted.Queue}) ||
			s.Resolver.IsQueue(image, wanted.Queue) {
			continue
		}
		makes := func(spec queue.Spec) bool {
			letters := cmp.Or(spec.DeadLetters, spec.Name+queue.DeadLetterSuffix)
			return spec.Name == wanted.Queue || !spec.NoDeadLetters && letters == wanted.Queue
		}
		at := slices.IndexFunc(s.initial.Topics, func(t Topic) bool { return t.Name == wanted.Queue })
		var err error
		switch {
		case slices.ContainsFunc(s.initial.Queues, makes):
		case at >= 0 && queue.IsQueue(cmp.Or(s.initial.Topics[at].Configs[queue.ConfigCleanupPolicy],
			s.Resolver.BrokerValue(image, "log.cleanup.policy"))):
		case at >= 0 || image.Topic(wanted.Queue) != nil:
			err = &queue.NotQueueError{Topic: wanted.Queue}
		default:
			err = &queue.NotFoundError{Queue: wanted.Queue}
		}
		if err != nil {
			return fmt.Errorf("schedule %s of the configuration: %w", wanted.Name, err)
		}
	}
	return nil
}

// createSchedule creates a schedule of the configuration, unless it exists or has moved. One that
// differs stays as it is, because nodes with different files would otherwise change it at each start.
func (s *startup) createSchedule(ctx context.Context, wanted *queue.Schedule) error {
	if err := wanted.Validate(); err != nil {
		return fmt.Errorf("%w: %w", kerr.InvalidConfig, err)
	}
	found, err := s.Queues.Schedule(ctx, wanted.Queue, wanted.Name)
	_, noQueue := errors.AsType[*queue.NotFoundError](err)
	_, other := errors.AsType[*queue.NotQueueError](err)
	name := configured{scheduleKind, wanted.Name, wanted.Queue}
	switch {
	case other, noQueue && s.history.has(name):
		return fmt.Errorf("%w: %v", kerr.InvalidConfig, err) //nolint:errorlint // so that insist gives up
	case err == nil:
		s.compareSchedule(&found, wanted)
	case !errors.Is(err, queue.ErrNoSchedule):
		return err
	case s.warnIfMoved(wanted):
		return nil
	default:
		if err := s.Queues.SetSchedule(ctx, *wanted); err != nil {
			return err
		}
		s.noteCreation(name)
	}
	if warning := schedule.Ambiguity(wanted.Cron); warning != "" {
		s.Logger.Warn("a schedule of the configuration may name another day than was meant",
			"schedule", wanted.Name, "queue", wanted.Queue, "reason", warning)
	}
	for _, twin := range s.twins(wanted) {
		if !s.history.has(name) && !s.history.has(configured{scheduleKind, twin.Name, twin.Queue}) {
			s.Logger.Warn("another queue has a schedule with the name of a new one of the configuration; both send",
				"schedule", wanted.Name, "queue", wanted.Queue, "other", twin.Queue,
				"remedy", deleteCommand(twin.Queue, twin.Name))
		}
	}
	return nil
}

// twins returns the schedules of other queues that have the name of wanted, and that the configuration
// does not name. They have only the fields that tell a job: the line and the message.
func (s *startup) twins(wanted *queue.Schedule) (all []queue.Schedule) {
	for name, configs := range s.Image().AllGroupConfigs() {
		value, ok := configs[schedule.ConfigPrefix+wanted.Name]
		if ok && !slices.Contains(s.names, configured{scheduleKind, wanted.Name, name}) {
			stored, _ := schedule.Read(value) // the controller wrote it
			all = append(all, queue.Schedule{Name: wanted.Name, Queue: name, Cron: stored.Cron, Value: stored.Value})
		}
	}
	slices.SortFunc(all, func(a, b queue.Schedule) int { return cmp.Compare(a.Queue, b.Queue) })
	return all
}

// warnIfMoved says whether a missing schedule runs on another queue. Then it must not be created, or
// its job would run twice. Either this node's configuration has moved it here, or it was moved away
// while this node still has the old file. A node without a history goes by the line and the message.
func (s *startup) warnIfMoved(wanted *queue.Schedule) bool {
	for _, twin := range s.twins(wanted) {
		if s.history.has(configured{scheduleKind, twin.Name, twin.Queue}) ||
			s.history.has(configured{scheduleKind, wanted.Name, wanted.Queue}) ||
			s.history == nil && twin.Cron == wanted.Cron && twin.Value == wanted.Value {
			s.Logger.Warn(
				"a schedule stays on another queue than the configuration says, so that it does not run twice",
				"schedule", wanted.Name, "queue", twin.Queue, "configured", wanted.Queue,
				"remedy", deleteCommand(twin.Queue, twin.Name)+" && "+createCommand(wanted))
			return true
		}
	}
	return false
}

func (s *startup) compareSchedule(found, wanted *queue.Schedule) {
	differences := found.Differences(wanted)
	remedy := createCommand(wanted, "--replace")
	switch pauseOnly := slices.Equal(differences, []string{"paused"}); {
	case len(differences) == 0:
		return
	case found.Key != wanted.Key:
		remedy = deleteCommand(found.Queue, found.Name) + " && " + createCommand(wanted)
	case pauseOnly && wanted.Paused:
		remedy = scheduleCommand("pause", found.Queue, found.Name)
	case pauseOnly:
		remedy = scheduleCommand("resume", found.Queue, found.Name)
	}
	s.Logger.Warn("a schedule differs from the configuration, and stays as it is",
		"schedule", wanted.Name, "queue", wanted.Queue, "settings", strings.Join(differences, ","), "remedy", remedy)
}

// scheduleCommand returns a command about a schedule, for a person to paste.
func scheduleCommand(verb, queueName, name string, flags ...string) string {
	words := append([]string{"balsa schedule", verb, safetext.Flag("--queue", queueName)}, flags...)
	return strings.Join(append(words, safetext.Arguments(name)), " ")
}

func deleteCommand(queueName, name string) string { return scheduleCommand("delete", queueName, name) }

func createCommand(s *queue.Schedule, flags ...string) string {
	options := [][2]string{{"--cron", s.Cron}, {"--timezone", s.Timezone}, {"--key", s.Key}, {"--message", s.Value}}
	for _, option := range options {
		if option[1] != "" {
			flags = append(flags, safetext.Flag(option[0], option[1]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		flags = append(flags, safetext.Flag("--header", name+"="+s.Headers[name]))
	}
	if s.SkipOverlap {
		flags = append(flags, "--skip-overlap")
	}
	if s.Paused {
		flags = append(flags, "--paused")
	}
	return scheduleCommand("create", s.Queue, s.Name, flags...)
}
