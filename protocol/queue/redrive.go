package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
)

const (
	// redriveLock is how long a redrive locks dead letters. It also keeps those locked that it does
	// not move, so that it gets to the others. If it is killed, they are available after this time.
	redriveLock  = time.Minute
	redriveBatch = 500 // dead letters
	// redriveHeld is the number of locks per partition that it asks for: the most that brokers
	// allow. The default is 2000.
	redriveHeld = 1_000_000
	// redriveWait is how long it waits for more dead letters before it ends.
	redriveWait = 500 * time.Millisecond
)

// RedriveOptions are those of Redrive. All fields may be zero.
type RedriveOptions struct {
	Filter   LetterFilter
	To       string  // the queue that gets the messages; empty: the one where they were
	Own      bool    // the queue is a dead-letter topic: its own messages are moved, even if it has dead letters
	Limit    int     // how many dead letters to move; 0: all
	Rate     float64 // a second; 0: without limit
	Progress func(moved int, total int64)
	Edit     func(*kgo.Record) // changes each message before it is sent; nil: they stay as they were
	Discard  bool              // sends nothing: the dead letters are only deleted
}

// Redriven is the result of a redrive.
type Redriven struct {
	Queue     string   `json:"queue"`
	From      []string `json:"dead_letter_topics"`
	Moved     int      `json:"moved"`
	Left      int      `json:"left"`               // not chosen
	Truncated int      `json:"truncated"`          // of Left: without key and value, which were too large for the dead-letter topic
	Homeless  int      `json:"homeless,omitempty"` // of Left: without DeadLetter.Queue, so they need RedriveOptions.To
	Held      int64    `json:"in_flight"`          // locked by others, for example by a redrive that was killed
	Failed    int      `json:"failed"`
	Seconds   float64  `json:"seconds"`
}

// Redrive moves dead letters back to their queue, or to another. Each is sent again as a new
// message, without the headers that say why it died, and then acknowledged. So an interrupt can
// duplicate a message, but loses none. A queue with Spec.Deduplicate takes each dead letter once.
// Dead letters that arrive meanwhile are not moved, so a message that fails again does not loop.
//
// The end of ctx ends the redrive after the batch that is under way. The result is complete, also
// after an error.
func (q *Queues) Redrive(ctx context.Context, queue string, o RedriveOptions) (Redriven, error) {
	r := redrive{
		Queues: q, RedriveOptions: o, queue: queue, started: time.Now(), report: Redriven{Queue: queue},
		deduplicates: map[string]bool{}, homes: letterHomes{queues: q},
	}
	topics, err := []string{queue}, error(nil)
	if !o.Own {
		topics, err = q.letterTopics(ctx, queue)
	}
	if !o.Own && err == nil {
		if r.foreign, err = q.foreignTopicsOf(ctx, queue); err != nil {
			topics = nil
		}
	}
	r.report.From = topics
	for _, topic := range topics {
		err = errors.Join(err, r.move(ctx, topic))
	}
	r.report.Seconds = time.Since(r.started).Seconds()
	return r.report, err
}

// redrive is one call of Redrive.
type redrive struct {
	*Queues
	RedriveOptions

	queue   string
	started time.Time
	report  Redriven
	total   int64 // number of dead letters at the start
	most    int   // locks that the group can have in a partition; 0: unknown

	foreign      []string // dead-letter topics whose groups must stay as they are
	homes        letterHomes
	deduplicates map[string]bool // whether a queue has Spec.Deduplicate; see takesOnce
}

// letters are the dead letters of a topic that a redrive has received.
type letters struct {
	member *Member
	there  map[int32]*undecided // at the start
	seen   map[Place]bool
	left   []Place // not chosen; locked until the end
}

// move moves the dead letters that a topic has at the start.
func (r *redrive) move(ctx context.Context, topic string) error {
	t, err := r.begin(ctx, topic)
	if err != nil {
		return err
	}
	l := letters{seen: map[Place]bool{}}
	if l.there, err = r.undecided(ctx, t, topic); err != nil {
		return err
	}
	if l.member, err = r.Join(ctx, MemberConfig{Queue: topic, Lock: redriveLock}); err != nil {
		return err
	}
	locked := time.Now()
	for err == nil && (r.Limit == 0 || r.report.Moved < r.Limit) {
		var messages []Message
		if messages, err = l.member.Receive(ctx, r.batch(), redriveWait); err != nil || len(messages) == 0 {
			break
		}
		chosen, unknown := r.choose(ctx, &l, messages)
		err = errors.Join(r.send(ctx, l.member, chosen), unknown)
		if time.Since(locked) > redriveLock/2 { // otherwise they would be delivered again before the others
			locked = time.Now()
			l.member.Acknowledge(ctx, Renew, redriveLock, l.left)
		}
	}
	if err == nil && r.Limit == 0 && int64(r.report.Moved) < r.total { // a pause may have begun meanwhile
		if groups, _ := r.Describe(ctx, topic); groups[topic].paused(topic) {
			err = &PausedError{topic}
		}
	}
	return errors.Join(err, r.releaseLeft(ctx, topic, &l))
}

// begin creates the topic's group if it does not exist, and counts the dead letters.
func (r *redrive) begin(ctx context.Context, name string) (topic, error) {
	t, err := r.topic(ctx, name)
	if err != nil {
		return t, err
	}
	groups, err := r.Describe(ctx, name)
	if err != nil {
		return t, err
	}
	foreign := slices.Contains(r.foreign, name)
	if len(shareGroups(groups).of(name)) == 0 {
		if foreign && r.Exists(ctx, name) == nil { // a new group would make that queue keep its messages
			return t, &ForeignLettersError{name}
		}
		if err := r.subscribeDeadLetters(ctx, name); err != nil {
			return t, err
		}
		if groups, err = r.Describe(ctx, name); err != nil {
			return t, err
		}
	}
	if groups[name].paused(name) {
		return t, &PausedError{name}
	}
	r.total += max(0, countStates(groups[name][name]).Waiting)
	if !foreign { // Kafka's brokers may refuse so many locks. The next request reads how many they allow.
		_ = r.setGroupConfigs(ctx, name, map[string]string{ConfigMaxInFlight: strconv.Itoa(redriveHeld)}, false)
	}
	configs, err := r.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, []string{name}, ConfigMaxInFlight)
	r.most, _ = strconv.Atoi(configs[name][ConfigMaxInFlight])
	return t, err
}

// choose returns the dead letters to move, and notes the others. One without its origin, or without
// its key and value, cannot be moved. The error says why it is unknown where some of them belong.
func (r *redrive) choose(ctx context.Context, l *letters, messages []Message) (chosen []DeadLetter, unknown error) {
	for _, message := range messages {
		place := Place{message.Partition, message.Offset}
		if l.seen[place] { // its lock has ended, so it was delivered again
			continue
		}
		l.seen[place] = true
		letter, err := r.homes.parse(ctx, message.Record)
		if err != nil {
			l.left, unknown = append(l.left, place), err
			continue
		}
		matches := r.Filter.matches(r.queue, &letter)
		wanted := r.Limit == 0 || r.report.Moved+len(chosen) < r.Limit
		old := l.there[message.Partition] != nil && message.Offset < l.there[message.Partition].end
		if old && wanted && matches && (r.Discard || cmp.Or(r.To, letter.Queue) != "" && (!letter.Truncated || r.Edit != nil)) {
			chosen = append(chosen, letter)
			continue
		}
		l.left = append(l.left, place)
		switch {
		case matches && letter.Truncated:
			r.report.Truncated++
		case matches && !r.Discard && cmp.Or(r.To, letter.Queue) == "":
			r.report.Homeless++
		}
	}
	return chosen, unknown
}

// batch returns how many dead letters to receive at once: so few that they are moved long before
// their locks end. Without a filter it is no more than Limit still allows.
func (r *redrive) batch() int {
	n := redriveBatch
	if r.Limit > 0 && r.Filter == (LetterFilter{}) {
		n = min(n, r.Limit-r.report.Moved)
	}
	if r.Rate > 0 {
		n = min(n, max(1, int(r.Rate)))
	}
	return n
}

// pause waits until the rate allows n messages more. It returns false if ctx ended first.
func (r *redrive) pause(ctx context.Context, n int) bool {
	if r.Rate <= 0 {
		return ctx.Err() == nil
	}
	due := r.started.Add(time.Duration(float64(r.report.Moved+n) / r.Rate * float64(time.Second)))
	return timers.Sleep(ctx, max(0, time.Until(due)))
}

// send sends the messages of dead letters, and acknowledges the dead letters whose message was
// stored. If some were not, it releases those and returns an error.
func (r *redrive) send(ctx context.Context, member *Member, chosen []DeadLetter) error {
	whole := context.WithoutCancel(ctx) // an interrupt must not come between sending and acknowledging
	var done, failed []Place
	var first error
	queues := map[string][]int{} // several queues can share a dead-letter topic
	if r.pause(ctx, len(chosen)) {
		for i := range chosen {
			to := cmp.Or(r.To, chosen[i].Queue)
			queues[to] = append(queues[to], i)
		}
	} else {
		for i := range chosen {
			failed = append(failed, chosen[i].place())
		}
	}
	for queue, indexes := range queues {
		if r.Discard {
			for _, i := range indexes {
				done = append(done, chosen[i].place())
			}
			continue
		}
		records := make([]*kgo.Record, len(indexes))
		once, err := r.takesOnce(whole, queue)
		if err != nil {
			for _, i := range indexes {
				failed = append(failed, chosen[i].place())
			}
			first = err
			continue
		}
		for j, i := range indexes {
			if records[j] = chosen[i].Message(); r.Edit != nil {
				r.Edit(records[j])
			}
			if once {
				chosen[i].renew(records[j])
			}
		}
		for j, result := range r.Send(whole, queue, records...) {
			place := chosen[indexes[j]].place()
			if result.Err == nil {
				done = append(done, place)
				continue
			}
			failed = append(failed, place)
			if first == nil {
				first = fmt.Errorf("send to %s: %w", queue, result.Err)
			}
		}
	}
	if errs := member.Acknowledge(whole, Accept, 0, done); len(errs) > 0 && first == nil {
		first = fmt.Errorf("%d dead letters moved, but not acknowledged, so they may be moved again: %w", len(errs), anyOf(errs))
	}
	member.Acknowledge(whole, Release, 0, failed)
	r.report.Moved += len(done)
	if first != nil {
		r.report.Failed += len(failed)
	}
	if r.Progress != nil {
		r.Progress(r.report.Moved, r.total)
	}
	return errors.Join(first, ctx.Err())
}

// takesOnce says whether a queue has Spec.Deduplicate.
func (r *redrive) takesOnce(ctx context.Context, queue string) (bool, error) {
	if once, known := r.deduplicates[queue]; known {
		return once, nil
	}
	configs, err := r.configs(ctx, kmsg.ConfigResourceTypeTopic, []string{queue}, ConfigDeduplication)
	if err != nil {
		return false, err
	}
	value := configs[queue][ConfigDeduplication]
	r.deduplicates[queue] = value != "" && value != "none"
	return r.deduplicates[queue], nil
}

// renew gives a message that was a dead letter an id that no other has. With its old one, the queue
// could take it for a repetition of the message that died.
func (l *DeadLetter) renew(record *kgo.Record) {
	r := l.Record
	id := fmt.Sprintf("%s/%d@%d %d", r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli())
	record.Headers = append(slices.DeleteFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == deduplicationHeader }), DeduplicationID(id))
}

// place returns the place of a dead letter in its topic.
func (l *DeadLetter) place() Place { return Place{l.Record.Partition, l.Record.Offset} }

func anyOf(errs map[Place]error) error {
	for _, err := range errs {
		return err
	}
	return nil
}

// releaseLeft ends the member and releases the dead letters that were not chosen.
func (r *redrive) releaseLeft(ctx context.Context, topic string, l *letters) error {
	whole := context.WithoutCancel(ctx)
	r.report.Left += len(l.left)
	l.member.Close(0)
	err := beyond(topic, l.left, r.most)
	if errs := l.member.Acknowledge(whole, Return, 0, l.left); len(errs) > 0 && err == nil {
		err = fmt.Errorf("give back %d dead letters: %w", len(errs), notHeldError(anyOf(errs)))
	}
	l.member.endSessions()
	if groups, describeErr := r.Describe(whole, topic); describeErr == nil {
		r.report.Held += max(0, countStates(groups[topic][topic]).InFlight)
	}
	return err
}

// BeyondError means that a redrive has left so many dead letters of a partition that their locks
// are all that its group can have. The broker has not delivered those behind them.
type BeyondError struct {
	Topic     string
	Partition int32
	Left      int
}

func (e *BeyondError) Error() string {
	return fmt.Sprintf("partition %s/%d: %d dead letters are left, and what is behind them was not looked at", e.Topic, e.Partition, e.Left)
}

// beyond returns a *BeyondError if the dead letters that were left use all locks of a partition.
func beyond(topic string, left []Place, most int) error {
	held := map[int32]int{}
	for _, place := range left {
		if held[place.Partition]++; held[place.Partition] == most {
			return &BeyondError{topic, place.Partition, most}
		}
	}
	return nil
}
