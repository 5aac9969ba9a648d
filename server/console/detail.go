package console

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// detail is a message that is shown whole.
type detail struct {
	Partition   int32
	Offset      int64
	Time        time.Time
	Key         *shownPart // nil: none
	KeySize     int
	Value       *shownPart // nil: none, which deletes the key in a compacted topic
	ValueSize   int
	Headers     []header
	Died        *queue.DeadLetter // why the message is a dead letter; nil: it is none
	MoreHeaders int
	Missing     bool // there is no such message any more

	Status queue.Status // in a queue; zero: it is done
	record *kgo.Record
}

type header struct{ Name, Value string }

const maxHeaders = 100 // of a message in a page

// detail returns the open message of a page.
func (v *visit) detail(l *look) (*detail, error) {
	partition, offset, ok := parsePlace(l.Open)
	if !ok {
		return nil, badInput("This link is damaged", "Choose the message in its list.")
	}
	record, err := v.cluster.readOne(v.r.Context(), &reading{topic: l.Topic, uncommitted: l.OfQueue}, partition, offset)
	if err != nil {
		return nil, err
	}
	if record == nil {
		return &detail{Partition: partition, Offset: offset, Missing: true}, nil
	}
	d := &detail{Partition: partition, Offset: offset, Time: record.Timestamp.In(v.now().Location()), KeySize: len(record.Key), ValueSize: len(record.Value)}
	d.record = record
	decoded := v.decode(record)
	d.Key = showPart(record.Key, decoded.Key, decoded.KeySchema, decoded.KeyErr, asAuto)
	d.Value = showPart(record.Value, decoded.Value, decoded.ValueSchema, decoded.ValueErr, l.As)
	headers := record.Headers
	if letter := queue.ParseDeadLetter(record); letter.Topic != "" {
		headers = letter.Message().Headers
		d.Died = &letter
	}
	d.MoreHeaders = max(0, len(headers)-maxHeaders)
	for _, h := range headers[:min(maxHeaders, len(headers))] {
		name, _ := head([]byte(h.Key), maxLine)
		d.Headers = append(d.Headers, header{name, headerText(h.Value)})
	}
	return d, nil
}

// headerText shows the value of a header: all of a short one.
func headerText(value []byte) string {
	if !isText(value) {
		return line(value)
	}
	text, cut := head(value, 16*maxLine)
	if cut {
		text += " …"
	}
	return text
}

// record returns one record of a topic, or nil if it is not there, or not committed.
func (c *Cluster) record(ctx context.Context, topic string, partition int32, offset int64) (*kgo.Record, error) {
	return c.readOne(ctx, &reading{topic: topic}, partition, offset)
}

// readOne is record with the topic and the isolation level of r.
func (c *Cluster) readOne(ctx context.Context, r *reading, partition int32, offset int64) (*kgo.Record, error) {
	var found *kgo.Record
	r.cluster, r.ops = c, &operator.Cluster{Client: c.Requestor, Broker: c.Broker, Timeout: pageTime}
	r.limit, r.cursors = 1, []*cursor{{partition: partition, from: offset, to: offset + 1}}
	r.matches = func(record *kgo.Record) bool {
		found = record
		return true
	}
	if err := r.round(ctx); err != nil {
		return nil, err
	}
	if r.stalled != nil {
		return nil, r.stalled
	}
	if len(r.failed) > 0 {
		return nil, &plainError{
			http.StatusServiceUnavailable, fmt.Sprintf("Partition %d of %s cannot be read now", partition, r.topic),
			"Try again in a few seconds. If it stays so, look at: balsa cluster status",
		}
	}
	return found, nil
}

// raw sends the value of a message as a file.
func (v *visit) raw() error {
	partition, offset, ok := parsePlace(v.r.URL.Query().Get("open"))
	if !ok {
		return badInput("This link is damaged", "Choose the message in its list.")
	}
	done, err := v.begin(v.reading)
	if err != nil {
		return err
	}
	defer done()
	topic := v.r.PathValue("topic")
	record, err := v.cluster.record(v.r.Context(), topic, partition, offset)
	if err != nil {
		return err
	}
	if record == nil {
		return &plainError{http.StatusNotFound, "This message is not there any more", ""}
	}
	v.w.Header().Set("Content-Type", "application/octet-stream")
	v.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%d-%d.bin"`, topic, partition, offset))
	_, _ = v.w.Write(record.Value) // the browser may be gone
	return nil
}

// awaitTime is how long a live page waits for new messages before it asks again.
const awaitTime = 20 * time.Second

// awaitNew waits until there are messages behind the positions of a live page.
func (v *visit) awaitNew(l *look) error {
	done, err := v.begin(v.waiting)
	if err != nil {
		return err
	}
	defer done()
	r := &reading{cluster: v.cluster, topic: l.Topic}
	var windows []*window
	for partition, offset := range l.at {
		windows = append(windows, &window{reading: r, cursor: &cursor{partition: partition}, next: offset})
	}
	if len(windows) == 0 {
		return nil
	}
	_, err = r.fetch(v.r.Context(), windows, awaitTime)
	return err
}
