package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// moveStep is how long one request moves messages. The browser then sends the next one, so a move
// ends when nobody looks any more.
const moveStep = 2 * time.Second

// action is a page that asks before it changes messages, and then shows the progress if there are
// many.
type action struct {
	Names   operator.QueueNames // of Queues
	Queue   queueStats
	Dead    bool // it is about dead letters
	Single  bool // it is about one message
	Purge   bool // deletes them; else they are moved
	To      string
	Queues  []string
	Count   int64 // how many there are
	Moved   int64
	Started bool
	Done    bool
	Left    int // messages that cannot be moved
	Problem *plainError

	Duplicates int64 // deleted, because the queue has a message with the same id
	Blocked    int   // see queue.Redriven; Left does not count them
}

// Thing and Things return the word for the messages of the action, in the singular and in the
// plural.
func (a *action) Thing() string {
	if a.Dead {
		return "dead letter"
	}
	return "message"
}

func (a *action) Things() string { return a.Thing() + "s" }

// Back returns the URL of the list.
func (a *action) Back() string {
	if a.Dead {
		return queueURL(a.Queue.Queue, "/dead", a.Queue.Group, nil)
	}
	return a.Queue.URL()
}

// form reads the form of an action, and looks up the present numbers of its queue.
func (v *visit) form() (*action, error) {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxLoginBytes)
	if err := v.r.ParseForm(); err != nil {
		return nil, badInput("This form is damaged", "Open the page again.")
	}
	stats, err := v.queueStats()
	if err != nil {
		return nil, err
	}
	a := &action{Queue: stats, Dead: v.r.Form.Has("dead"), To: v.r.Form.Get("to")}
	if a.Dead && stats.DeadLetterTopic == "" {
		return nil, &plainError{http.StatusNotFound, "Queue " + stats.Queue + " keeps no dead letters", ""}
	}
	if a.Count = stats.Waiting; a.Dead {
		a.Count = stats.DeadLetters
	}
	return a, nil
}

// askPurge and askMove show the page that asks before messages are deleted or moved.

func (v *visit) askPurge() error {
	a, err := v.form()
	if err != nil {
		return err
	}
	if a.Purge = true; !a.Dead {
		a.Count = a.Queue.purgeable(v.r.Context(), &v.cluster)
	}
	v.show(http.StatusOK, "action", "queues", "Purge "+a.Queue.Queue, a)
	return nil
}

func (v *visit) askMove() error {
	a, err := v.form()
	if err != nil {
		return err
	}
	return v.showMove(http.StatusOK, a)
}

func (v *visit) showMove(status int, a *action) error {
	names, err := v.cluster.Queues.Names(v.r.Context())
	if err != nil {
		return err
	}
	a.Queues = slices.DeleteFunc(withoutLetters(names), func(name string) bool { return name == a.Queue.Queue })
	a.Single, a.Names = v.r.Form.Has("open"), v.ops.QueueNames(v.r.Context(), a.Queues...)
	v.show(status, "action", "queues", "Move messages of "+a.Queue.Label(), a)
	return nil
}

// purge deletes all messages of a queue, or its dead letters.
func (v *visit) purge() error {
	a, err := v.form()
	if err != nil {
		return err
	}
	if a.Purge = true; a.Dead {
		return v.step(a, queue.RedriveOptions{Discard: true})
	}
	if _, err := v.cluster.Queues.Purge(v.r.Context(), a.Queue.Queue); err != nil {
		return err
	}
	redirect(v.w, v.r, a.Back())
	return nil
}

// move sends messages to another queue, or dead letters back to their own.
func (v *visit) move() error {
	a, err := v.form()
	if err != nil {
		return err
	}
	if !a.Dead && a.Queue.Fans() {
		return errShared
	}
	if err := v.moveTo(a); err != nil {
		a.Problem = explain(err)
		return v.showMove(a.Problem.Status, a)
	}
	return nil
}

// moveTo moves the messages of an action. It has not answered if it returns an error.
func (v *visit) moveTo(a *action) error {
	o := queue.RedriveOptions{To: a.To, Own: !a.Dead}
	if !a.Dead && (a.To == "" || a.To == a.Queue.Queue) {
		return badInput("Choose another queue", "The messages are in "+a.Queue.Queue+" already.")
	}
	if a.To != "" {
		if err := v.cluster.Queues.Exists(v.r.Context(), a.To); err != nil {
			return err
		}
	}
	if !v.r.Form.Has("open") {
		return v.step(a, o)
	}
	_, at, err := v.chosen()
	if err != nil {
		return err
	}
	return v.redriveOne(a, at, o)
}

var errShared = badInput("Several groups need the messages of this queue", "Its messages can be deleted for all of them, but not moved.")

// step goes on with an action for a moment, and shows the progress.
func (v *visit) step(a *action, o queue.RedriveOptions) error {
	moved, _ := strconv.ParseInt(v.r.PostForm.Get("moved"), 10, 64)
	duplicates, _ := strconv.ParseInt(v.r.PostForm.Get("duplicates"), 10, 64)
	count, err := strconv.ParseInt(v.r.PostForm.Get("count"), 10, 64)
	if a.Started = true; err == nil && count >= 0 { // those that died again meanwhile stay
		a.Count = count
	}
	o.Limit = int(max(1, a.Count-max(0, moved)-max(0, duplicates)))
	ctx, cancel := context.WithTimeout(v.r.Context(), moveStep)
	defer cancel()
	report, err := v.cluster.Queues.Redrive(ctx, a.Queue.Queue, o)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		a.Problem = explain(err)
	}
	a.Moved, a.Left = max(0, moved)+int64(report.Moved), report.Left-report.Blocked
	a.Duplicates, a.Blocked = max(0, duplicates)+int64(report.Duplicates), report.Blocked
	a.Done = a.Problem != nil || err == nil || a.Moved+a.Duplicates >= a.Count
	v.answer(v.wanted("progress"), "action", "queues", a.Queue.Queue, a)
	return nil
}

// chosen reads the form of an action on one message. It also returns the place of that message.
func (v *visit) chosen() (*action, queue.Place, error) {
	a, err := v.form()
	if err != nil {
		return nil, queue.Place{}, err
	}
	partition, offset, ok := parsePlace(v.r.Form.Get("open"))
	if !ok {
		return nil, queue.Place{}, badInput("This link is damaged", "Choose the message in its list.")
	}
	if !a.Dead && a.Queue.Fans() {
		return nil, queue.Place{}, errShared
	}
	return a, queue.Place{Partition: partition, Offset: offset}, nil
}

// redriveOne moves one message, changed or not, or deletes it.
func (v *visit) redriveOne(a *action, at queue.Place, o queue.RedriveOptions) error {
	o.Own, o.Limit, o.Filter.At = true, 1, &at
	topic := a.Queue.Queue
	if a.Dead {
		topic = a.Queue.DeadLetterTopic
	}
	report, err := v.cluster.Queues.Redrive(v.r.Context(), topic, o)
	switch {
	case report.Moved == 1:
	case err != nil:
		return err
	case report.Duplicates > 0:
		return &plainError{
			http.StatusConflict, "This message was a duplicate, and was not stored again",
			"The queue has a message with the same id that takes its place, so this one is deleted.",
		}
	case report.Blocked > 0:
		return &plainError{
			http.StatusConflict, "This message was not moved",
			"The queue is unique, and a message with the same id is not done yet. Try again when it is.",
		}
	case report.Truncated > 0:
		return &plainError{http.StatusConflict, "This dead letter has lost its key and value", "They were too large for the dead-letter topic. Edit it, or delete it."}
	default:
		return &plainError{
			http.StatusConflict, "This message is not there any more, or it is in flight",
			"Look at the list again. A message that is delayed, or held back by a limit, can only be cancelled.",
		}
	}
	redirect(v.w, v.r, a.Back())
	return nil
}

func (v *visit) sendAgain() error {
	a, at, err := v.chosen()
	if err != nil {
		return err
	}
	return v.redriveOne(a, at, queue.RedriveOptions{})
}

func (v *visit) discard() error {
	a, at, err := v.chosen()
	if err != nil {
		return err
	}
	return v.redriveOne(a, at, queue.RedriveOptions{Discard: true})
}

// editLetter shows the message of a dead letter in a form, without the headers that say why it
// died.
func (v *visit) editLetter() error {
	a, at, err := v.chosen()
	if err != nil {
		return err
	}
	record, err := v.cluster.record(v.r.Context(), a.Queue.DeadLetterTopic, at.Partition, at.Offset)
	if err != nil {
		return err
	}
	if record == nil {
		return &plainError{http.StatusNotFound, "This dead letter is not there any more", "Look at the list again."}
	}
	letter := queue.ParseDeadLetter(record)
	d, err := v.draftOf(a.Queue.Queue, a.Queue.DeadLetterTopic, letter.Message())
	if err != nil {
		return err
	}
	d.Queue, d.Letter, d.Action, d.Back = true, true, v.r.URL.RequestURI(), a.Back()
	v.show(http.StatusOK, "produce", "queues", "Edit a dead letter", d)
	return nil
}

// sendEdited sends the message of the form in place of a dead letter.
func (v *visit) sendEdited() error {
	d, record, err := v.readDraft(v.r.PathValue("queue"))
	if err != nil {
		return err
	}
	d.Queue, d.Letter, d.Action, d.Back = true, true, v.r.URL.RequestURI(), queueURL(d.Topic, "/dead", v.r.FormValue("group"), nil)
	a, at, err := v.chosen()
	if err == nil && d.Problem == nil {
		err = v.redriveOne(a, at, queue.RedriveOptions{Edit: func(r *kgo.Record) {
			r.Key, r.Value, r.Headers = record.Key, record.Value, record.Headers
		}})
	}
	if err != nil {
		d.Problem = explain(err)
	}
	if d.Problem != nil { // show the form again, so that the text in it is not lost
		v.show(d.Problem.Status, "produce", "queues", "Edit a dead letter", v.offerSchemas(d))
	}
	return nil
}
