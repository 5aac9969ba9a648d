package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/schedule"
	"balsa/protocol/tagged"
)

var (
	// ErrScheduleExists means that a queue has a schedule of that name.
	ErrScheduleExists = errors.New("exists already")
	// ErrNoSchedule means that a queue has no schedule of that name.
	ErrNoSchedule = errors.New("does not exist")
)

// Schedule sends a message to a queue at each tick: each time that its cron line names. A tick is
// exactly one message, whichever broker leads. TickOf returns its schedule and its tick.
// docs/schedules.md has the rules for daylight saving time and for missed ticks.
type Schedule struct {
	Name  string `json:"name"` // unique within the queue
	Queue string `json:"queue"`
	// Cron has minute, hour, day, month and weekday, such as "0 3 * * *", or is a word such as @hourly.
	// Weekday 1 is Monday, also in a line with "?": Quartz and AWS count from Sunday.
	Cron     string `json:"cron"`
	Timezone string `json:"timezone,omitempty"` // such as Europe/Berlin; empty: UTC

	// The message is text in UTF-8, of up to 8 KiB in all. The header balsa.priority gives it a priority.
	Key     string            `json:"key,omitempty"` // empty: none
	Value   string            `json:"value"`
	Headers map[string]string `json:"headers,omitempty"`

	Paused bool `json:"paused"`
	// SkipOverlap skips a tick while the message of the last tick waits or is in flight for any group.
	SkipOverlap bool `json:"skip_overlap,omitzero"`
}

// TickOf returns the name of the schedule that has sent a message, and the time for which it was due.
// Both survive as a dead letter and after a redrive. After RunSchedule the time is that of the call.
// ok is false for other messages.
func TickOf(r *kgo.Record) (name string, tick time.Time, ok bool) {
	for _, h := range r.Headers {
		switch h.Key {
		case schedule.NameHeader:
			name = string(h.Value)
		case schedule.TickHeader:
			tick, _ = time.Parse(time.RFC3339, string(h.Value)) // any producer can set the header
		}
	}
	if schedule.CheckName(name) != nil || tick.IsZero() {
		return "", time.Time{}, false
	}
	return name, tick, true
}

func (s *Schedule) definition() schedule.Definition {
	return schedule.Definition{
		Cron: s.Cron, Timezone: s.Timezone, Key: s.Key, Value: s.Value, Headers: s.Headers, SkipOverlap: s.SkipOverlap,
	}
}

// Differences returns the settings in which two schedules differ, by the names of their options in
// the configuration file. It leaves out Name and Queue.
func (s *Schedule) Differences(other *Schedule) (names []string) {
	for name, same := range map[string]bool{
		"cron":     slices.Equal(strings.Fields(s.Cron), strings.Fields(other.Cron)),
		"timezone": strings.EqualFold(cmp.Or(s.Timezone, "UTC"), cmp.Or(other.Timezone, "UTC")),
		"key":      s.Key == other.Key, "message": s.Value == other.Value, "header": maps.Equal(s.Headers, other.Headers),
		"paused": s.Paused == other.Paused, "skip-overlap": s.SkipOverlap == other.SkipOverlap,
	} {
		if !same {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Validate returns an error that names the first mistake in the schedule. It asks no broker.
func (s *Schedule) Validate() error {
	if s.Queue == "" {
		return errors.New("the schedule names no queue")
	}
	d := s.definition()
	return cmp.Or(schedule.CheckName(s.Name), d.Check())
}

// Next returns the first tick after a time, in the schedule's zone. It is the zero time if the
// schedule is paused or invalid.
func (s *Schedule) Next(after time.Time) time.Time {
	calendar, err := schedule.NewCalendar(s.Cron, s.Timezone)
	if err != nil || s.Paused {
		return time.Time{}
	}
	return calendar.Next(after).In(calendar.Zone())
}

// CreateSchedule is SetSchedule, but fails with ErrScheduleExists if the queue has a schedule of that
// name. Of two creations at the same moment both may succeed, and the later one counts.
func (q *Queues) CreateSchedule(ctx context.Context, s Schedule) error {
	if err := s.Validate(); err != nil {
		return err
	}
	switch _, err := q.Schedule(ctx, s.Queue, s.Name); {
	case err == nil:
		return fmt.Errorf("schedule %s of queue %s %w", s.Name, s.Queue, ErrScheduleExists)
	case !errors.Is(err, ErrNoSchedule):
		return err
	}
	return q.SetSchedule(ctx, s)
}

// SetSchedule creates a schedule, or replaces the one of its name. Its key cannot change. Where ACLs
// are enforced, the client's user becomes the owner, with whose rights the schedule sends.
//
// Errors: those of Validate, *NotFoundError, *NotQueueError, and the brokers' refusal.
func (q *Queues) SetSchedule(ctx context.Context, s Schedule) error {
	if err := s.Validate(); err != nil {
		return err
	}
	if err := q.Exists(ctx, s.Queue); err != nil {
		return err
	}
	stored := schedule.Stored{Definition: s.definition(), Paused: s.Paused}
	return q.alterSchedule(ctx, s.Queue, s.Name, stored.String())
}

// PauseSchedule makes a schedule skip its ticks. Errors are those of Schedule, and the brokers' refusal.
func (q *Queues) PauseSchedule(ctx context.Context, queue, name string) error {
	return q.changeSchedule(ctx, queue, name, schedule.Pause)
}

// ResumeSchedule ends a pause. The ticks of the pause are not sent. Errors are those of PauseSchedule.
func (q *Queues) ResumeSchedule(ctx context.Context, queue, name string) error {
	return q.changeSchedule(ctx, queue, name, schedule.Resume)
}

// DeleteSchedule deletes a schedule. The messages that it has sent stay. Errors are those of
// PauseSchedule.
func (q *Queues) DeleteSchedule(ctx context.Context, queue, name string) error {
	return q.changeSchedule(ctx, queue, name, "")
}

// changeSchedule is alterSchedule for a schedule that has to exist.
func (q *Queues) changeSchedule(ctx context.Context, queue, name, value string) error {
	if _, err := q.Schedule(ctx, queue, name); err != nil {
		return err
	}
	return q.alterSchedule(ctx, queue, name, value)
}

// alterSchedule sets the config of a schedule. An empty value removes it.
func (q *Queues) alterSchedule(ctx context.Context, queue, name, value string) error {
	err := q.setGroupConfigs(ctx, queue, map[string]string{schedule.ConfigPrefix + name: value}, false)
	err = errors.Unwrap(err) // without the words about the group
	if err != nil {
		return fmt.Errorf("schedule %s of queue %s: %w", name, queue, err)
	}
	return nil
}

// RunSchedule sends the message of a schedule at once, also if the schedule is paused. It sends with
// the client's own rights, and the ticks stay as they are: SkipOverlap neither holds this message
// back, nor skips a tick for it. It returns the message with its partition and offset. Errors are
// those of Schedule and Send.
func (q *Queues) RunSchedule(ctx context.Context, queue, name string) (*kgo.Record, error) {
	s, err := q.Schedule(ctx, queue, name)
	if err != nil {
		return nil, err
	}
	r := &kgo.Record{Value: append([]byte{}, s.Value...)}
	if s.Key != "" {
		r.Key = []byte(s.Key)
	}
	d := s.definition()
	for _, h := range d.RunHeaders(name, time.Now()) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Name, Value: append([]byte{}, h.Value...)})
	}
	// Order and limits hold within a partition, so the message goes where the ticks go.
	stored, err := q.storedSchedule(ctx, queue, name)
	if err != nil {
		return nil, err
	}
	return q.sendTo(ctx, queue, &stored.Partition, []*kgo.Record{r}).First()
}

// storedSchedule returns a schedule that Schedule has found, as the metadata stores it.
func (q *Queues) storedSchedule(ctx context.Context, queue, name string) (schedule.Stored, error) {
	config := schedule.ConfigPrefix + name
	configs, err := q.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, []string{queue}, config)
	if err != nil {
		return schedule.Stored{}, err
	}
	stored, err := schedule.Read(configs[queue][config])
	if err != nil { // it was deleted meanwhile
		return stored, fmt.Errorf("schedule %s of queue %s %w", name, queue, ErrNoSchedule)
	}
	return stored, nil
}

// LastTick returns the last tick that a schedule has sent, or skipped because of SkipOverlap. It is
// the zero time before the first one. Errors: ErrNoSchedule, *LeaderError, and
// errors.ErrUnsupported if the leader does not tell it.
func (q *Queues) LastTick(ctx context.Context, queue, name string) (time.Time, error) {
	stored, err := q.storedSchedule(ctx, queue, name)
	if err != nil {
		return time.Time{}, err
	}
	t, err := q.topic(ctx, queue)
	if err != nil {
		return time.Time{}, err
	}
	var asked kmsg.Tags
	protocol.SetCountTag(&asked, tagged.WantLastTick, schedule.Producer(name, stored.Created))
	told, err := q.askLeader(ctx, t, stored.Partition, asked)
	switch ms, ok := protocol.CountTag(&told, tagged.LastTick); {
	case err != nil || !ok:
		return time.Time{}, fmt.Errorf("read the last tick of %s: %w", name, cmp.Or(err, errors.ErrUnsupported))
	case ms == 0:
		return time.Time{}, nil
	default:
		return time.UnixMilli(ms), nil
	}
}

// Schedule returns one schedule. Errors: ErrNoSchedule, and those of Schedules.
func (q *Queues) Schedule(ctx context.Context, queue, name string) (Schedule, error) {
	if queue == "" { // Schedules would look at all
		return Schedule{}, &NotFoundError{queue}
	}
	all, err := q.Schedules(ctx, queue)
	if err != nil {
		return Schedule{}, err
	}
	i := slices.IndexFunc(all, func(s Schedule) bool { return s.Name == name })
	if i < 0 {
		return Schedule{}, fmt.Errorf("schedule %s of queue %s %w", name, queue, ErrNoSchedule)
	}
	return all[i], nil
}

// describedAtOnce bounds the queues of one request for schedules, so that no answer is too large.
const describedAtOnce = 1000

// Schedules returns the schedules of a queue, sorted by name. If queue is empty, it returns those of
// all queues whose groups' configs the client may see, sorted by queue and name.
//
// Errors: *NotFoundError, *NotQueueError, and the brokers' error if the client may not see the configs.
func (q *Queues) Schedules(ctx context.Context, queue string) (all []Schedule, err error) {
	queues := []string{queue}
	if queue == "" {
		queues, err = q.Names(ctx)
	} else {
		err = q.Exists(ctx, queue)
	}
	if err != nil {
		return nil, err
	}
	all = []Schedule{}
	for some := range slices.Chunk(queues, describedAtOnce) {
		groups, err := q.describeConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, some, nil)
		if err != nil {
			return nil, err
		}
		for i := range groups {
			found, err := schedulesOf(&groups[i])
			if err != nil && (queue != "" || !errors.Is(err, kerr.GroupAuthorizationFailed)) {
				return nil, fmt.Errorf("read the schedules of queue %s: %w", groups[i].ResourceName, err)
			}
			all = append(all, found...)
		}
	}
	slices.SortFunc(all, func(a, b Schedule) int { return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Name, b.Name)) })
	return all, nil
}

func schedulesOf(group *kmsg.DescribeConfigsResponseResource) (all []Schedule, err error) {
	for _, config := range group.Configs {
		name, ok := strings.CutPrefix(config.Name, schedule.ConfigPrefix)
		if !ok || config.Value == nil {
			continue
		}
		s, err := schedule.Read(*config.Value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", config.Name, err)
		}
		all = append(all, Schedule{
			Name: name, Queue: group.ResourceName, Cron: s.Cron, Timezone: s.Timezone, Key: s.Key, Value: s.Value,
			Headers: s.Headers, Paused: s.Paused, SkipOverlap: s.SkipOverlap,
		})
	}
	return all, kafkaerr.FromCode(group.ErrorCode, group.ErrorMessage)
}
