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
	// redriveHeld is the number of locks per partition that it asks for if the group has too few: the
	// most that brokers allow.
	redriveHeld = 1_000_000
	// redriveWait is how long it waits for more dead letters before it ends.
	redriveWait = 500 * time.Millisecond
)

// RedriveOptions are those of Redrive. All fields may be zero.
type RedriveOptions struct {
	Filter    LetterFilter
	To        string  // the queue that gets the messages; empty: the one where they were
	Own       bool    // the queue is a dead-letter topic: its own messages are moved, even if it has dead letters
	Limit     int     // how many dead letters to move; 0: all
	Rate      float64 // a second; 0: without limit
	Progress  func(moved int, total int64)
	Edit      func(*kgo.Record) // changes each message before it is sent; nil: they stay as they were
	Discard   bool              // sends nothing: the dead letters are only deleted
	AllGroups bool              // sends to all groups of the queue, not only to the group that dead-lettered a message
}

// Redriven is the result of a redrive.
type Redriven struct {
	Queue     string   `json:"queue"`
	From      []string `json:"dead_letter_topics"`
	Moved     int      `json:"moved"`
	Left      int      `json:"left"`              // not chosen
	Truncated int      `json:"truncated"`         // of Left: without key and value, which were too large for the dead-letter topic
	Homeless  int      `json:"homeless,omitzero"` // of Left: without DeadLetter.Queue, so they need RedriveOptions.To
	Held      int64    `json:"in_flight"`         // locked by others, for example by a redrive that was killed
	Failed    int      `json:"failed"`
	Seconds   float64  `json:"seconds"`
	// Duplicates were deleted and not moved, because the queue has a message with the same id.
	Duplicates int `json:"duplicates,omitzero"`
	// Blocked, of Left, have the id of a message that is not done and cannot stand in for them: usually
	// the message that died, which another group still holds. A later redrive moves them.
	Blocked int `json:"blocked,omitzero"`
	// Orphaned, of Left, are for a group that no longer reads the queue. They need AllGroups.
	Orphaned int `json:"orphaned,omitzero"`
}

// Redrive moves dead letters back to their queue, or to another. Each is sent again as a new
// message, without the headers that say why it died, and then acknowledged. So an interrupt can
// duplicate a message, but loses none. A queue with Spec.Deduplicate takes each dead letter once.
// One with Spec.Unique takes none while a message with its id is not done: see Redriven.Duplicates.
// Dead letters that arrive meanwhile are not moved, so a message that fails again does not loop.
// A full queue ends the redrive, and the dead letters that do not fit stay.
//
// The end of ctx ends the redrive after the batch that is under way, or after Patience. The result is
// complete, also after an error.
func (q *Queues) Redrive(ctx context.Context, queue string, o RedriveOptions) (Redriven, error) {
	r := redrive{
		Queues: q, RedriveOptions: o, queue: queue, started: time.Now(), report: Redriven{Queue: queue},
		targets: map[string]deduplicating{}, homes: letterHomes{queues: q}, reads: map[string]error{},
	}
	whole, cancel := timers.Outlast(ctx, q.timeout())
	defer cancel()
	r.whole = whole
	topics, err := r.findSources(ctx)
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

	// whole ends one timeout after an interrupt, which must not come between sending and acknowledging.
	whole context.Context //nolint:containedctx // one limit for all that follows the interrupt

	queue   string
	started time.Time
	report  Redriven
	total   int64 // number of dead letters at the start
	most    int   // locks that the group can have in a partition; 0: unknown

	foreign []string // dead-letter topics whose groups must stay as they are
	homes   letterHomes
	targets map[string]deduplicating // by queue
	reads   map[string]error         // the results of Reads, by queueing.Recipient
}

// finished returns how many dead letters have left their topic.
func (r *redrive) finished() int { return r.report.Moved + r.report.Duplicates }

// target returns the queue that gets the message of a dead letter; empty: there is none.
func (r *redrive) target(l *DeadLetter) string { return cmp.Or(r.To, l.Queue) }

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
	for err == nil && (r.Limit == 0 || r.finished() < r.Limit) {
		var messages []Message
		if messages, err = l.member.Receive(ctx, r.batch(), redriveWait); err != nil || len(messages) == 0 {
			break
		}
		chosen, unknown := r.choose(ctx, &l, messages)
		err = errors.Join(r.send(ctx, &l, chosen), unknown)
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
	return errors.Join(err, r.releaseLeft(topic, &l))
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
		if err := r.subscribeDeadLetters(ctx, name, false); err != nil {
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
	if err := r.readLockLimit(ctx, name); err != nil || foreign || r.total < int64(r.most) {
		return t, err
	}
	// Kafka's brokers may refuse so many locks. The next request reads how many they allow.
	_ = r.setGroupConfigs(ctx, name, map[string]string{ConfigMaxInFlight: strconv.Itoa(redriveHeld)}, false)
	return t, r.readLockLimit(ctx, name)
}

// readLockLimit sets r.most.
func (r *redrive) readLockLimit(ctx context.Context, group string) error {
	configs, err := r.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, []string{group}, ConfigMaxInFlight)
	r.most, _ = strconv.Atoi(configs[group][ConfigMaxInFlight])
	return err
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
		matches := err == nil && r.Filter.matches(r.queue, &letter)
		if matches {
			err = r.checkRecipient(ctx, &letter)
		}
		if _, gone := errors.AsType[*GroupError](err); gone {
			l.left = append(l.left, place)
			r.report.Orphaned++
			continue
		}
		if err != nil {
			l.left, unknown = append(l.left, place), err
			continue
		}
		matches = matches && !r.mustKeep(&letter)
		wanted := r.Limit == 0 || r.finished()+len(chosen) < r.Limit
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
		n = min(n, r.Limit-r.finished())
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
	due := r.started.Add(time.Duration(float64(r.finished()+r.report.Blocked+n) / r.Rate * float64(time.Second)))
	return timers.Sleep(ctx, max(0, time.Until(due)))
}

// outcomes sorts the dead letters of a batch by the result of their redrive.
type outcomes struct {
	moved, duplicates, blocked, failed []Place
	first                              error // of the first failure
}

// send sends the messages of dead letters, and acknowledges the dead letters whose message the queue
// has. If some failed, it releases those and returns an error.
func (r *redrive) send(ctx context.Context, l *letters, chosen []DeadLetter) error {
	whole := r.whole
	var o outcomes
	queues := map[string][]*DeadLetter{} // several queues can share a dead-letter topic
	allowed := r.pause(ctx, len(chosen))
	for i := range chosen {
		switch letter := &chosen[i]; {
		case !allowed:
			o.failed = append(o.failed, letter.place())
		case r.Discard:
			o.moved = append(o.moved, letter.place())
		default:
			queues[r.target(letter)] = append(queues[r.target(letter)], letter)
		}
	}
	for queue, letters := range queues {
		r.sendTo(whole, queue, letters, &o)
	}
	errs := l.member.Acknowledge(whole, Accept, 0, slices.Concat(o.moved, o.duplicates))
	if len(errs) > 0 && o.first == nil {
		o.first = fmt.Errorf("%d dead letters moved, but not acknowledged, so they may be moved again: %w",
			len(errs), anyOf(errs))
	}
	l.member.Acknowledge(whole, Return, 0, o.failed)
	l.left = append(l.left, o.blocked...)
	r.report.Moved += len(o.moved)
	r.report.Duplicates += len(o.duplicates)
	r.report.Blocked += len(o.blocked)
	if o.first != nil {
		r.report.Failed += len(o.failed)
	}
	if r.Progress != nil {
		r.Progress(r.finished(), r.total)
	}
	return errors.Join(o.first, ctx.Err())
}

// sendTo sends the messages of dead letters to one queue.
func (r *redrive) sendTo(ctx context.Context, queue string, letters []*DeadLetter, o *outcomes) {
	d, err := r.deduplicates(ctx, queue)
	if err != nil {
		for _, letter := range letters {
			o.failed = append(o.failed, letter.place())
		}
		o.first = err
		return
	}
	records, renewed := make([]*kgo.Record, len(letters)), make([]bool, len(letters))
	for i, letter := range letters {
		records[i], renewed[i] = r.message(letter, d)
	}
	round := &sendRound{Queues: r.Queues, queue: queue, leaveRefused: true}
	for i, result := range round.sendAlone(ctx, records) {
		switch place := letters[i].place(); {
		case result.Err != nil:
			o.failed = append(o.failed, place)
			o.first = cmp.Or(o.first, fmt.Errorf("send to %s: %w", queue, result.Err))
		case !IsDuplicate(result.Record):
			o.moved = append(o.moved, place)
		case !renewed[i] && r.needsLetter(letters[i], IDOf(result.Record)):
			o.blocked = append(o.blocked, place)
		default:
			o.duplicates = append(o.duplicates, place)
		}
	}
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
func (r *redrive) releaseLeft(topic string, l *letters) error {
	whole := r.whole
	r.report.Left += len(l.left)
	l.member.Close(0)
	err := beyond(topic, l.left, r.most)
	if errs := l.member.Acknowledge(whole, Return, 0, l.left); len(errs) > 0 && err == nil {
		err = fmt.Errorf("release %d dead letters: %w", len(errs), notHeldError(anyOf(errs)))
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
