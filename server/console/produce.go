package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

const (
	maxFormBytes = 8 << 20 // of a form, in which a byte of the message can take three
	maxEdited    = 1 << 20 // bytes of a message that can be edited
)

// draft is a message in a form. toField writes its key, its value and its headers as text. Each
// header has a line of its own: NAME: VALUE.
type draft struct {
	Label                      string // of a queue; empty: Topic
	Topic, Key, Value, Headers string
	Tombstone                  bool     // it has no value
	Copied                     string   // the message that it began as
	Queue                      bool     // it is for workers, maybe after a Delay
	Delay                      string   // a duration or a time; empty: none
	Priority                   string   // empty: normal
	Letter                     bool     // it takes the place of a dead letter
	Sent                       bool     // the message before was sent, and the user may not read it
	Notes                      []string // about the message before: which of its headers have no effect
	Action, Back               string   // URLs
	KeyAs, ValueAs             encoding
	Problem                    *plainError
}

func newDraft(topic string) *draft {
	page := "/topics/" + url.PathEscape(topic)
	return &draft{Topic: topic, Back: page, Action: page + "/produce"}
}

// draftOf returns a copy of a message to edit.
func draftOf(topic string, record *kgo.Record) (*draft, error) {
	if len(record.Key)+len(record.Value) > maxEdited {
		return nil, &plainError{http.StatusRequestEntityTooLarge, "This message is too large to edit here", "Download its value, and send it with: balsa produce " + topic}
	}
	d := newDraft(topic)
	if d.Value, d.Tombstone = toField(record.Value), record.Value == nil; record.Key != nil {
		d.Key = cmp.Or(toLine(record.Key), hexPrefix) // an empty field means no key
	}
	var headers strings.Builder
	for _, h := range record.Headers {
		name, value := toLine([]byte(h.Key)), toLine(h.Value)
		if strings.Contains(h.Key, ":") {
			name = toHex([]byte(h.Key))
		}
		if h.Value == nil {
			value = noValue
		}
		fmt.Fprintf(&headers, "%s: %s\n", name, value)
	}
	d.Headers = headers.String()
	return d, nil
}

// noValue stands for the value of a header that has none. Kafka tells that from an empty one.
const noValue = hexPrefix + "none"

var errHeader = errors.New("a header has the form NAME: VALUE, one in each line")

// record returns the message in the form.
func (d *draft) record(now time.Time) (*kgo.Record, error) {
	record := &kgo.Record{}
	var err error
	if d.Key != "" {
		if record.Key, err = parseField(d.Key); err != nil {
			return nil, fmt.Errorf("key: %w", err)
		}
	}
	if !d.Tombstone {
		if record.Value, err = parseField(d.Value); err != nil {
			return nil, fmt.Errorf("value: %w", err)
		}
	}
	for text := range strings.Lines(d.Headers) {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		prefix := ""
		if digits, isHex := strings.CutPrefix(text, hexPrefix); isHex {
			prefix, text = hexPrefix, digits
		}
		name, value, ok := strings.Cut(text, ":")
		if !ok {
			return nil, errHeader
		}
		key, err := parseField(prefix + strings.TrimSpace(name))
		if err != nil {
			return nil, fmt.Errorf("header %s: %w", name, err)
		}
		var bytes []byte
		if value = strings.TrimSpace(value); value != noValue {
			if bytes, err = parseField(value); err != nil {
				return nil, fmt.Errorf("header %s: %w", name, err)
			}
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(key), Value: bytes})
	}
	return record, d.addQueueHeaders(record, now)
}

// addQueueHeaders adds the delay and the priority of the form.
func (d *draft) addQueueHeaders(record *kgo.Record, now time.Time) error {
	if d.Delay != "" {
		header, _, err := parseDelay(d.Delay, now)
		if err != nil {
			return fmt.Errorf("deliver: %w", err)
		}
		record.Headers = append(record.Headers, header)
	}
	if normal := queue.Normal.Header(); d.Priority != "" && d.Priority != string(normal.Value) {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: normal.Key, Value: []byte(d.Priority)})
	}
	return queueing.CheckTyped(now, record.Headers...)
}

// parseDelay reads a duration or a time. It returns the header that delays a message, and the time
// of the delivery.
func parseDelay(text string, now time.Time) (header kgo.RecordHeader, at time.Time, err error) {
	if at, err = human.Time(text, now, human.Future); text == "0" {
		at, err = now, nil
	}
	if err != nil {
		return header, at, err
	}
	delay := at.Sub(now)
	if delay < 0 || delay > queue.MaxFarDelay {
		return header, at, fmt.Errorf("%q is %s: want a time within the next 10 years", text, human.Describe(at, now))
	}
	if _, err := human.Duration(text); err != nil {
		return queue.DeliverAt(at), at, nil //nolint:nilerr // the text is a time
	}
	return queue.Delay(delay), at, nil
}

// explainDelay says how the text of a delay is read.
func explainDelay(text string, now time.Time) string {
	if text == "" {
		return ""
	}
	_, at, err := parseDelay(text, now)
	if err != nil {
		return err.Error()
	}
	return "Workers get it at " + human.Describe(at, now)
}

// composer shows the form for a message, empty or with a copy of one.
func (v *visit) composer() error {
	name := v.r.PathValue("topic")
	if _, err := v.ops.Topic(v.r.Context(), name); err != nil {
		return err
	}
	if m := v.ops.Mirrors(v.r.Context(), name)[name]; m.ReadOnly() {
		return &plainError{
			http.StatusConflict, "This topic is a " + safetext.Line(m.String()),
			"It takes no other messages until it is promoted. Send the message to its source.",
		}
	}
	d := newDraft(name)
	if copied := v.r.URL.Query().Get("copy"); copied != "" {
		partition, offset, ok := parsePlace(copied)
		if !ok {
			return badInput("This link is damaged", "Choose the message in its list.")
		}
		record, err := v.cluster.record(v.r.Context(), name, partition, offset)
		if err != nil {
			return err
		}
		if record == nil {
			return &plainError{http.StatusNotFound, "This message is not there any more", ""}
		}
		if d, err = v.draftOf(name, name, record); err != nil {
			return err
		}
		d.Copied = copied
	} else {
		v.offerSchemas(d)
	}
	d.Sent = v.r.URL.Query().Has("sent")
	v.show(http.StatusOK, "produce", "topics", "Send to "+name, d)
	return nil
}

// produce stores the message of the form, and shows it in its topic.
func (v *visit) produce() error {
	d, record, err := v.readDraft(v.r.PathValue("topic"))
	if err != nil {
		return err
	}
	return v.send(d, record)
}

// composeForQueue shows the form for a message of a queue, and sendToQueue stores it.

func (v *visit) composeForQueue() error {
	if part := v.wanted("understood"); part != "" {
		v.answer(part, "produce", "", "", explainDelay(strings.TrimSpace(v.r.FormValue("delay")), v.now()))
		return nil
	}
	name := v.r.PathValue("queue")
	if err := v.cluster.Queues.Exists(v.r.Context(), name); err != nil {
		return err
	}
	d := v.offerSchemas(newDraft(name).forQueue())
	d.Sent, d.Label = v.r.URL.Query().Has("sent"), v.queueLabel(name)
	v.show(http.StatusOK, "produce", "queues", "Send to "+d.Label, d)
	return nil
}

func (v *visit) sendToQueue() error {
	d, record, err := v.readDraft(v.r.PathValue("queue"))
	if err != nil {
		return err
	}
	return v.send(d.forQueue(), record)
}

func (d *draft) forQueue() *draft {
	d.Queue, d.Back = true, "/queues/"+url.PathEscape(d.Topic)
	d.Action = d.Back + "/send"
	return d
}

// send stores a message, and shows it in its list.
func (v *visit) send(d *draft, record *kgo.Record) error {
	if d.Problem == nil {
		if err := v.cluster.Queues.Send(v.r.Context(), d.Topic, record).FirstErr(); err != nil {
			d.Problem = explain(err)
		} else if queue.IsDuplicate(record) {
			d.Problem = &plainError{
				http.StatusConflict, "Not stored: " + queue.IDOf(record).String() + " has this id or content",
				"The queue stores no duplicates. The earlier message keeps its own value, priority and delay.",
			}
		}
	}
	if d.Problem != nil { // show the form again, so that the text in it is not lost
		v.show(d.Problem.Status, "produce", d.section(), "Send to "+d.Topic, v.offerSchemas(d))
		return nil
	}
	if notes := v.cluster.Queues.Ineffective(v.r.Context(), d.Topic, record.Headers); len(notes) > 0 {
		next := v.offerSchemas(newDraft(d.Topic))
		if d.Queue {
			next.forQueue()
		}
		next.Sent, next.Notes = true, notes
		v.show(http.StatusOK, "produce", d.section(), "Send to "+d.Topic, next)
		return nil
	}
	// A refusal on the next page would look as if the message was not sent.
	if _, err := v.cluster.record(v.r.Context(), d.Topic, record.Partition, record.Offset); kafkaerr.IsDenied(err) {
		redirect(v.w, v.r, d.Action+"?sent=1")
		return nil
	}
	query := url.Values{"open": {fmt.Sprintf("%d-%d", record.Partition, record.Offset)}}
	redirect(v.w, v.r, d.Back+"?"+query.Encode())
	return nil
}

func (d *draft) section() string {
	if d.Queue {
		return "queues"
	}
	return "topics"
}

// readDraft reads the form. If its message is not valid, the draft's Problem says why.
func (v *visit) readDraft(topic string) (*draft, *kgo.Record, error) {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxFormBytes)
	if err := v.r.ParseForm(); err != nil {
		return nil, nil, &plainError{http.StatusRequestEntityTooLarge, "This message is too large for the console", "Send it with: balsa produce " + safetext.Arguments(topic)}
	}
	form := v.r.PostForm
	d := newDraft(topic)
	d.Key, d.Value, d.Headers = form.Get("key"), form.Get("value"), form.Get("headers")
	d.Delay, d.Priority = strings.TrimSpace(form.Get("delay")), form.Get("priority")
	d.Tombstone, d.Copied = form.Has("tombstone"), form.Get("copied")
	d.KeyAs.Chosen, d.ValueAs.Chosen = form.Get("key-schema"), form.Get("value-schema")
	record, err := d.record(v.now())
	if err != nil {
		d.Problem = &plainError{http.StatusBadRequest, "This is no message yet", err.Error()}
	} else {
		d.Problem = v.encodeDraft(d, record)
	}
	return d, record, nil
}
