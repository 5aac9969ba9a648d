package queue

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
)

// DeadLetter is a record of the dead-letter topic.
type DeadLetter struct {
	Place           // of the original
	Message Message // of the value
	Count   int32   // from the headers
	Reason  string
}

// Recorder makes a history of the sends, the workers' journals and the dead letters. Its times are
// those of the wall clock, which all processes share. It is safe for concurrent use.
type Recorder struct {
	began    int64
	byMember bool
	route    func(Message) (topic, key string)

	mu         sync.Mutex // guards the fields below
	events     []*history.Event
	sends      map[string]*history.Event // by ID
	deliveries map[Place][]*delivery
	losses     map[int][]time.Duration // by worker: when it may have lost its locks
	counts     Counts
}

// delivery is a Receive, and the last decision about it.
type delivery struct {
	*history.Event
	worker   int
	decision *history.Event // nil: there is none
}

// Counts shows which cases a run has reached.
type Counts struct {
	Written      int64 // acknowledged to producers
	Deliveries   int64
	Accepted     int64 // with success
	Redeliveries int64 // deliveries after the first of each message
	Renewals     int64
	DeadLetters  [kindCount]int64 // by kind

	// Finish counts these.
	Expired int64 // deliveries without a decision before their lock ended
	Late    int64 // decisions while a later delivery was locked
}

// AllWorkers stands for every worker in Recorder.Disconnected.
const AllWorkers = -1

// NewRecorder begins a history. For byMember see check.Queue. route returns the queue and the key
// of a message. In the history a group has the name of its queue.
func NewRecorder(byMember bool, route func(Message) (topic, key string)) *Recorder {
	return &Recorder{
		began: time.Now().UnixNano(), byMember: byMember, route: route,
		sends: map[string]*history.Event{}, deliveries: map[Place][]*delivery{}, losses: map[int][]time.Duration{},
	}
}

// Promise describes a queue of this history to the checker.
func (r *Recorder) Promise(topic string, limit int) check.Queue {
	groups := map[string][]string{topic: nil}
	return check.Queue{Groups: groups, MaxDeliveries: limit, ByMember: r.byMember, Strict: true}
}

// since converts a time of a journal. An unknown time becomes the start of the run.
func (r *Recorder) since(at int64) time.Duration { return time.Duration(max(0, at-r.began)) }

func (r *Recorder) now() time.Duration { return r.since(time.Now().UnixNano()) }

// add appends an event about the message at a place.
func (r *Recorder) add(op history.Op, m Message, p Place) *history.Event {
	topic, key := r.route(m)
	e := &history.Event{
		Op: op, Outcome: history.OK, Topic: topic, Group: topic, Partition: p.Partition, Offset: p.Offset,
		ID: m.String(), Key: key, MessageID: m.ID,
	}
	r.events = append(r.events, e)
	return e
}

// Sending records that a producer is about to send a message for the first time.
func (r *Recorder) Sending(m Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.add(history.Send, m, Place{Offset: -1})
	e.Client, e.Label = fmt.Sprint("producer-", m.Producer), m.Kind.String()
	e.Begin, e.Outcome = r.now(), history.Unknown
	r.sends[e.ID] = e
}

// Written records an acknowledgement. A message that is sent again gets several.
func (r *Recorder) Written(p Place, m Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.sends[m.String()]
	if e.Outcome == history.OK {
		e = new(*e)
		r.events = append(r.events, e)
	} else {
		r.counts.Written++
	}
	e.End, e.Outcome, e.Partition, e.Offset, e.MessageID = r.now(), history.OK, p.Partition, p.Offset, m.ID
}

// Disconnected records that a connection of a worker has ended, with a time before that.
func (r *Recorder) Disconnected(worker int, at int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.losses[worker] = append(r.losses[worker], r.since(at))
}

// Entry records the next entry of a worker's journal. It fails if the journal contradicts itself.
func (r *Recorder) Entry(worker int, e Entry) error {
	if e.Event == Lost {
		r.Disconnected(worker, e.At)
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.Event == Got {
		r.receive(worker, e)
		return nil
	}
	for _, d := range slices.Backward(r.deliveries[e.Place]) {
		if d.worker == worker && (e.Event != OK || d.decision != nil) {
			r.follow(d, e)
			return nil
		}
	}
	return fmt.Errorf("worker %d: nothing in the journal leads to %+v", worker, e)
}

func (r *Recorder) receive(worker int, e Entry) {
	d := &delivery{Event: r.add(history.Receive, *cmp.Or(e.Message, &Message{}), e.Place), worker: worker}
	if e.Message == nil {
		d.ID = history.Changed
	}
	d.Client, d.Count = fmt.Sprint("worker-", worker), int(e.Count)
	d.Begin, d.End, d.Until = r.since(e.Sent), r.since(e.At), r.since(e.Until)
	r.counts.Deliveries++
	if len(r.deliveries[e.Place]) > 0 {
		r.counts.Redeliveries++
	}
	r.deliveries[e.Place] = append(r.deliveries[e.Place], d)
}

// follow records an entry about a delivery.
func (r *Recorder) follow(d *delivery, e Entry) {
	at := r.since(e.At)
	decide := func(op history.Op, end time.Duration, outcome history.Outcome) *history.Event {
		decision := *d.Event
		decision.Op, decision.Begin, decision.End, decision.Until, decision.Outcome = op, at, end, 0, outcome
		r.events = append(r.events, &decision)
		return &decision
	}
	switch e.Event {
	case Accept, Release, Reject:
		d.decision = decide(history.Op(e.Event), 0, history.Unknown)
	case OK:
		d.decision.End, d.decision.Outcome = at, history.OK
		if d.decision.Op == history.Accept {
			r.counts.Accepted++
		}
	case Reused:
		decide(history.Release, at, history.OK)
	case Renewed:
		d.Until = max(d.Until, r.since(e.Until))
		r.counts.Renewals++
	}
}

// DeadLetter records a record of the dead-letter topic.
func (r *Recorder) DeadLetter(l DeadLetter) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.add(history.Dead, l.Message, l.Place)
	e.End, e.Count, e.Label = r.now(), int(l.Count), l.Reason
	r.counts.DeadLetters[l.Message.Kind]++
}

// AssumeDeadLetters stands in for a dead-letter topic on a cluster that has none. Nothing there
// shows the end of a poison message, or of one that has reached the delivery limit.
func (r *Recorder) AssumeDeadLetters(limit int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.events {
		if e.Op == history.Send && e.Label != Plain.String() || e.Op == history.Receive && e.Count == limit {
			r.events = append(r.events, &history.Event{Op: history.Dead, Topic: e.Topic, ID: e.ID, Offset: -1})
		}
	}
}

// Counts returns the counts so far.
func (r *Recorder) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// Finish ends the history, and returns its events by queue.
func (r *Recorder) Finish() map[string][]*history.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, all := range r.deliveries {
		for _, d := range all {
			if d.decision == nil || d.decision.Begin > d.Until {
				r.counts.Expired++
			}
			if slices.ContainsFunc(all, d.decidedDuring) {
				r.counts.Late++
			}
			d.Expiry = d.Until
			if r.byMember {
				r.shortenLock(d, all)
			}
		}
	}
	events := map[string][]*history.Event{}
	for _, e := range r.events {
		events[e.Topic] = append(events[e.Topic], e)
	}
	return events
}

// decidedDuring reports whether the decision about d began while a later delivery was locked.
func (d *delivery) decidedDuring(later *delivery) bool {
	if d.decision == nil || later.Count <= d.Count {
		return false
	}
	at := d.decision.Begin
	return later.End <= at && at < later.Until && (later.decision == nil || at < later.decision.Begin)
}

// shortenLock ends a member's lock at the first moment at which it may have been lost. all has the
// deliveries of the message.
func (r *Recorder) shortenLock(d *delivery, all []*delivery) {
	ends := slices.Concat(r.losses[d.worker], r.losses[AllWorkers])
	for _, o := range all {
		if o.worker != d.worker {
			continue
		}
		// A decision applies to the member's latest delivery. One that fails may end the session.
		if o.decision != nil && (o != d || o.decision.Outcome != history.OK) {
			ends = append(ends, o.decision.Begin)
		}
		if o.Count > d.Count { // a renewal may have applied to that delivery
			d.Until = min(d.Until, o.Begin)
		}
	}
	for _, at := range ends {
		if at >= d.Begin {
			d.Until = min(d.Until, at)
		}
	}
}
