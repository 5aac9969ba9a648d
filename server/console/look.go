package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"balsa/protocol/queue"
)

// look is what a page of messages shows. It is the query of the page's URL.
type look struct {
	Base      string // the path of the page
	Topic     string
	Partition int32  // -1: all
	From      string // newest, oldest, an offset or a time; empty: the first of a topic is the newest, that of a queue the oldest
	Find      string // only messages that have this text
	Where     string // only messages whose value meets this condition; see where
	As        string // how the open message is shown
	Open      string // the message that is shown whole, as PARTITION-OFFSET
	Live      bool   // new messages appear by themselves

	State queue.MessageState // only messages of a queue in this state
	Named string             // only messages of a queue with this key or id

	OfQueue bool
	group   string    // of a queue; empty: the one with its name
	source  string    // a topic that the queue subscribes to; empty: the messages are the queue's own
	at      positions // where an earlier page ended; nil: as From says
	seen    int64     // offsets that a search has read before
	hits    int       // messages that it has found before

	Unsearched string // PARTITION-OFFSET of a message that the search could not decode
}

const (
	fromNewest = "newest"
	fromOldest = "oldest"
)

// usual returns the place where a page begins that does not say it.
func (l *look) usual() string {
	if l.OfQueue {
		return fromOldest
	}
	return fromNewest
}

// Backwards says whether the newest message is the first.
func (l *look) Backwards() bool { return cmp.Or(l.From, l.usual()) == fromNewest }

// searches says whether the page shows only messages that match.
func (l *look) searches() bool {
	return l.Find != "" || l.Where != "" || l.State != "" || l.Named != ""
}

// positions are offsets by partition. In a URL they are written as 0-120.3-44.
type positions map[int32]int64

func (p positions) String() string {
	var text strings.Builder
	for partition, offset := range p {
		if text.Len() > 0 {
			text.WriteByte('.')
		}
		fmt.Fprintf(&text, "%d-%d", partition, offset)
	}
	return text.String()
}

func parsePlace(text string) (partition int32, offset int64, ok bool) {
	first, second, _ := strings.Cut(text, "-")
	p, err := strconv.ParseInt(first, 10, 32)
	offset, err2 := strconv.ParseInt(second, 10, 64)
	return int32(p), offset, err == nil && err2 == nil && p >= 0 && offset >= 0
}

// parseLook reads the query of a page of messages.
func parseLook(base, topic string, ofQueue bool, query url.Values) (look, error) {
	l := look{
		Base: base, Topic: topic, OfQueue: ofQueue, Partition: -1, From: typed(query, "from"),
		Find: query.Get("find"), As: query.Get("as"),
		Where: typed(query, "where"), Open: query.Get("open"), Live: query.Has("live"),
	}
	if l.From == l.usual() {
		l.From = ""
	}
	if ofQueue {
		state, err := queue.ParseMessageState(query.Get("state"))
		if err != nil && query.Get("state") != "" {
			return l, badInput("There is no such state", err.Error())
		}
		l.State, l.Named = state, typed(query, "id")
	}
	if text := query.Get("partition"); text != "" && text != "all" {
		p, err := strconv.ParseInt(text, 10, 32)
		if err != nil || p < 0 {
			return l, badInput("“"+text+"” is no partition", "Partitions are numbered from 0 on.")
		}
		l.Partition = int32(p)
	}
	if text := query.Get("at"); text != "" {
		l.at = positions{}
		for part := range strings.SplitSeq(text, ".") {
			partition, offset, ok := parsePlace(part)
			if !ok || len(l.at) > maxCursors {
				return l, badInput("This link is damaged", "Begin again with the newest messages.")
			}
			l.at[partition] = offset
		}
	}
	l.seen, _ = strconv.ParseInt(query.Get("seen"), 10, 64)
	if _, _, ok := parsePlace(query.Get("unsearched")); ok {
		l.Unsearched = query.Get("unsearched")
	}
	l.hits, _ = strconv.Atoi(query.Get("hits"))
	l.seen, l.hits = max(0, l.seen), max(0, min(l.hits, pageMessages-1))
	return l, nil
}

// with returns the URL of the page after a change.
func (l look) with(change func(*look)) string {
	change(&l)
	query := url.Values{}
	set := func(name, value string) {
		if value != "" {
			query.Set(name, value)
		}
	}
	if l.Partition >= 0 {
		set("partition", strconv.Itoa(int(l.Partition)))
	}
	set("from", l.From)
	set("find", l.Find)
	set("where", l.Where)
	set("state", string(l.State))
	set("id", l.Named)
	set("as", l.As)
	set("open", l.Open)
	set("at", l.at.String())
	if l.seen > 0 {
		set("seen", strconv.FormatInt(l.seen, 10))
	}
	if l.hits > 0 {
		set("hits", strconv.Itoa(l.hits))
	}
	set("unsearched", l.Unsearched)
	set("group", l.group)
	set("source", l.source)
	if l.Live {
		query.Set("live", "1")
	}
	if len(query) == 0 {
		return l.Base
	}
	return l.Base + "?" + query.Encode()
}

// Links of the page, for its template.

func (l look) Newest() string { return l.from(fromNewest, false) }
func (l look) Oldest() string { return l.from(fromOldest, false) }
func (l look) Tail() string   { return l.from(fromNewest, true) }

func (l look) from(place string, live bool) string {
	return l.with(func(l *look) {
		l.at, l.seen, l.hits, l.Unsearched, l.Open, l.As = nil, 0, 0, "", "", ""
		if l.From, l.Live = place, live; place == l.usual() {
			l.From = ""
		}
	})
}

func (l look) Closed() string { return l.with(func(l *look) { l.Open, l.As = "", "" }) }

// Opened returns the URL that shows a message whole, in the list where it is.
func (l look) Opened(partition int32, offset int64) string {
	return l.with(func(l *look) { l.Open = fmt.Sprintf("%d-%d", partition, offset) })
}

// Shown returns the URL that shows the open message in another way.
func (l look) Shown(as string) string { return l.with(func(l *look) { l.As = as }) }

// start returns the place where a page begins that does not continue another. Its offset is -1 for
// the oldest and the newest message. end is the highest end offset of the partitions.
func (l *look) start(now time.Time, end int64) (position, *plainError) {
	if from := cmp.Or(l.From, l.usual()); from == fromNewest || from == fromOldest {
		return position{offset: -1}, nil
	}
	p, err := parsePosition(l.From, now, end)
	if err != nil {
		return position{}, &plainError{
			http.StatusBadRequest, "“" + l.From + "” is neither an offset nor a time", err.Error() + ". You can also write newest, oldest, or an offset such as 1200.",
		}
	}
	return p, nil
}
