package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/queueing"
)

const (
	pageMessages = 50
	// maxCursors is the largest number of partitions that a page reads. If more have messages, it
	// reads the first ones; people can choose one of the others.
	maxCursors = 100
	searchStep = 700 * time.Millisecond
)

// messagesPage is the page of a topic's messages.
type messagesPage struct {
	look

	Head       *topicHead // nil on the page of a queue
	Partitions int
	Stored     int64 // offsets in use, which may be more than messages
	Cursors    int   // partitions that the page reads
	TooMany    bool  // more partitions have messages
	Failed     []int32
	Stalled    *plainError // messages are missing because of the archive
	Messages   []message
	Now        time.Time
	Next       string // the URL of the messages behind these; empty: there are none
	Searching  *search
	Skipped    int64 // new messages that a live page left out
	Detail     *detail
	Since      string      // how the time in From was read
	Problem    *plainError // a mistake in the form; the page then has no messages
	Mirror     bool        // the topic takes no messages; known if Head or Detail is set

	Undecoded error // why this step of a search could not look into the message Unsearched
}

// search is the progress of a search.
type search struct {
	Seen, All int64
	Hits      int
}

// Tab names the page's tab in the head of the topic.
func (p *messagesPage) Tab() string { return "messages" }

// GoesOn says whether the page goes on searching by itself. It stops after a stall, because the
// next step would replace the message about it.
func (p *messagesPage) GoesOn() bool {
	return p.Searching != nil && p.Next != "" && p.Stalled == nil && p.Searching.Hits < pageMessages
}

// IsOpen says whether the page shows this message in full.
func (p *messagesPage) IsOpen(m message) bool {
	return p.Open == fmt.Sprintf("%d-%d", m.Partition, m.Offset)
}

// source says which messages of a topic a page has.
type source struct {
	has func(*kgo.Record) bool // nil: all
	// skip returns an offset before which has accepts no record, from this one on. May be nil.
	skip     func(partition int32, from int64) int64
	annotate func(*message, *kgo.Record) // may be nil
}

// messages shows messages of a topic.
func (v *visit) messages() error {
	name := v.r.PathValue("topic")
	l, err := parseLook("/topics/"+name, name, false, v.r.URL.Query())
	if err != nil {
		return err
	}
	page := &messagesPage{look: l}
	part, err := v.fill(page, source{})
	if err != nil {
		return err
	}
	if part == "" || page.Problem != nil {
		page.Head = v.messagesHead(page)
		page.Mirror = page.Head.About.Marks.Mirror.ReadOnly()
	} else if page.Detail != nil {
		page.Mirror = v.ops.Mirrors(v.r.Context(), name)[name].ReadOnly()
	}
	if page.Problem != nil {
		v.show(page.Problem.Status, "messages", "topics", name, page)
		return nil
	}
	v.answer(part, "messages", "topics", name, page)
	return nil
}

// fill reads the messages of a page. It returns the part of the page that the browser wants; empty:
// all.
func (v *visit) fill(page *messagesPage, from source) (part string, err error) {
	part = v.wanted("live", "more", "detail")
	if page.Now = v.now(); part == "live" {
		if err := v.awaitNew(&page.look); err != nil {
			return part, err
		}
	}
	done, err := v.begin(v.reading)
	if err != nil {
		return part, err
	}
	defer done()
	if page.Open != "" {
		if page.Detail, err = v.detail(&page.look); err != nil {
			return part, err
		}
	}
	if part == "detail" {
		return part, nil
	}
	return part, v.list(page, from)
}

// list reads the messages of a page.
func (v *visit) list(page *messagesPage, from source) error {
	ctx := v.r.Context()
	t, err := v.ops.Topic(ctx, page.Topic)
	if err != nil {
		return err
	}
	r := &reading{
		cluster: v.cluster, ops: v.ops, topic: page.Topic, newestFirst: page.Backwards(), limit: pageMessages,
		matches: from.has, skip: from.skip, annotate: from.annotate,
		uncommitted: page.OfQueue, // as its workers read; otherwise from.has leaves out aborted records
	}
	if v.registry() != nil {
		r.decode = v.decode
	}
	var mistake *plainError
	if page.searches() {
		r.until, r.limit = time.Now().Add(searchStep), pageMessages-page.hits
	}
	if page.Find != "" || page.Where != "" {
		r.matches, mistake = page.matcher(from, v.decode)
	}
	err = v.openCursors(ctx, r, &t, page) // also counts the messages for the head of the page
	if page.Problem = cmp.Or(page.Problem, mistake); err != nil || page.Problem != nil {
		return err
	}
	all := r.left()
	if err := r.run(ctx); err != nil {
		return err
	}
	page.Messages, page.Failed = r.first(), r.failed
	if r.stalled != nil {
		page.Stalled = explain(r.stalled)
	}
	if len(page.Failed) > 0 {
		page.Stored = queueing.UnknownLag
	}
	slices.Sort(page.Failed)
	page.Failed = slices.Compact(page.Failed)
	if page.Live { // openCursors has set the link
		if page.at != nil {
			page.Skipped = r.left()
		}
		return nil
	}
	left := r.left()
	if page.searches() {
		page.Searching = &search{Seen: page.seen + all - left, All: page.seen + all, Hits: page.hits + len(page.Messages)}
	}
	if left > 0 {
		page.Next = page.with(func(l *look) {
			if l.at, l.Open, l.As = r.positions(), "", ""; page.Searching != nil {
				l.seen, l.hits = page.Searching.Seen, page.Searching.Hits%pageMessages
			}
		})
	}
	return nil
}

// matcher returns the test of a search, or the mistake in its form.
func (p *messagesPage) matcher(from source, decode decoder) (func(*kgo.Record) bool, *plainError) {
	var condition *where
	if p.Where != "" {
		var problem *plainError
		if condition, problem = parseWhere(p.Where); problem != nil {
			return nil, problem
		}
	}
	find := []byte(p.Find)
	return func(record *kgo.Record) bool {
		d := decode(record)
		hasText := contains(d.Record, find)
		found := hasText && (condition == nil || condition.matchesDecoded(d))
		hidden := d.ValueErr // why the record may match although it does not seem to
		if !hasText {
			hidden = cmp.Or(hidden, d.KeyErr)
		} else if d.ValueSchema != nil && len(d.Value) > maxJSON {
			hidden = errLongJSON
		}
		if !found && hidden == nil || from.has != nil && !from.has(record) {
			return false
		}
		if !found && p.Undecoded == nil {
			p.Undecoded, p.Unsearched = hidden, fmt.Sprintf("%d-%d", record.Partition, record.Offset)
		}
		return found
	}, nil
}

var errLongJSON = errors.New("its JSON is too large for a search by field")

// OpenUnsearched returns the URL that shows a message that the search could not decode.
func (p *messagesPage) OpenUnsearched() string {
	return p.with(func(l *look) { l.Open = l.Unsearched })
}

// positions returns the offset at which each cursor continues. It leaves out cursors that were read
// to the end.
func (r *reading) positions() positions {
	at := positions{}
	for _, l := range r.cursors {
		switch {
		case l.done():
		case r.newestFirst:
			at[l.partition] = l.to
		default:
			at[l.partition] = l.from
		}
	}
	return at
}

// begin returns the place where the page begins. It notes how it read the form, or the mistake in
// it.
func (p *messagesPage) begin(t *operator.Topic, extents operator.Extents) (begin position) {
	end := int64(0)
	for _, e := range extents {
		end = max(end, e.End)
	}
	if begin, p.Problem = p.start(p.Now, end); !begin.at.IsZero() {
		p.Since = human.Describe(begin.at, p.Now)
	}
	if p.Partition >= 0 && !t.Has(p.Partition) {
		p.Problem = &plainError{
			http.StatusNotFound, fmt.Sprintf("Topic %s has no partition %d", t.Name, p.Partition),
			fmt.Sprintf("It has %s, numbered from 0 on.", plural(len(t.Partitions), "partition")),
		}
	}
	return begin
}

// openCursors chooses the partitions and the offsets of a reading.
func (v *visit) openCursors(ctx context.Context, r *reading, t *operator.Topic, page *messagesPage) error {
	page.Partitions = len(t.Partitions)
	chosen := *t
	chosen.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p kmsg.MetadataResponseTopicPartition) bool {
		return page.Partition >= 0 && p.Partition != page.Partition
	})
	isolation := operator.Committed
	if r.uncommitted {
		isolation = operator.Uncommitted
	}
	extents, err := v.ops.Extents(ctx, isolation, chosen)
	if err != nil {
		return err
	}
	begin := page.begin(t, extents)
	var times map[operator.Partition]int64
	if !begin.at.IsZero() && page.at == nil {
		if times, err = v.ops.OffsetsAt(ctx, isolation, begin.at, chosen); err != nil {
			return err
		}
	}
	ends := positions{}
	for _, name := range chosen.All() {
		number := name.Number
		e, ok := extents[name]
		if !ok {
			r.failed = append(r.failed, number)
			continue
		}
		if r.skip != nil && e.Start < e.End && !page.TooMany {
			e.Start = min(r.skip(number, e.Start), e.End)
		}
		page.Stored += e.End - e.Start
		at, continues := page.at[number]
		if page.at != nil && !continues || e.Start == e.End && !page.Live {
			continue
		}
		if len(r.cursors) >= maxCursors {
			page.TooMany = true
			continue
		}
		l := &cursor{partition: number, from: e.Start, to: e.End}
		switch {
		case continues && (page.Live || !r.newestFirst):
			l.from = max(e.Start, min(at, e.End))
		case continues:
			l.to = max(e.Start, min(at, e.End))
		case !begin.at.IsZero():
			if l.from = times[name]; l.from < 0 {
				l.from = e.End // there is no later message
			}
		case begin.offset >= 0:
			l.from = max(e.Start, begin.offset)
		}
		ends[number] = e.End
		r.cursors = append(r.cursors, l)
	}
	if page.Cursors = len(r.cursors); page.Live {
		page.Next = page.with(func(l *look) { l.at, l.Open, l.As = ends, "", "" })
	}
	return nil
}

// contains says whether a record has a text in its key, its value or a header.
func contains(record *kgo.Record, text []byte) bool {
	if bytes.Contains(record.Value, text) || bytes.Contains(record.Key, text) {
		return true
	}
	return slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool {
		return bytes.Contains([]byte(h.Key), text) || bytes.Contains(h.Value, text)
	})
}
