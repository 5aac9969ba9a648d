package console

import (
	"net/http"
	"slices"

	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
)

// topicsPage is the list of topics.
type topicsPage struct {
	Find   string
	Topics []topicRow
	Pages  *pages
	// Unmarked counts the rows whose marks may be incomplete.
	Unmarked int
}

type topicRow struct {
	operator.Replication
	topicSummary

	Partitions int
}

// topicSummary has the marks and the size of a topic.
type topicSummary struct {
	Name string
	operator.Summary
}

// MarkLinks returns the marks. That of a queue or of its dead letters leads to the queue.
func (s topicSummary) MarkLinks() (links []link) {
	marks := s.Marks
	marks.AMQPQueue = "" // it stands in place of the topic's name
	for _, word := range marks.Words() {
		links = append(links, link{Text: safetext.Line(word)})
	}
	if d := s.Marks.DeadLetters; d != nil && len(d.Queues) == 1 && len(d.Groups) == 0 {
		links[0].URL = queueURL(d.Queues[0], "/dead", "", nil)
	} else if s.Marks.Queue {
		links[0].URL = queueURL(s.Name, "", "", nil)
	}
	return links
}

// ShortSize writes the size for a column, rounded as in Storage.
func (s topicSummary) ShortSize() string {
	switch {
	case s.LocalBytes < 0:
		return size(s.LocalBytes)
	case s.Bytes < 0:
		return "at least " + human.Bytes(s.LocalBytes)
	}
	return human.Bytes(s.Bytes)
}

// topics lists the topics.
func (v *visit) topics() error {
	ctx := v.r.Context()
	all, err := v.ops.Topics(ctx)
	if err != nil {
		return err
	}
	page := topicsPage{Find: typed(v.r.URL.Query(), "find")}
	found := v.finder(page.Find, topicNames(all))
	all = slices.DeleteFunc(all, func(t operator.Topic) bool { return t.Internal || !found(t.Name) })
	all, page.Pages = pageOf(all, v.r.URL)
	extents, err := v.ops.Extents(ctx, operator.Committed, all...)
	if err != nil {
		return err
	}
	for i, summary := range v.ops.Summaries(ctx, extents, all...) {
		t := &all[i]
		page.Topics = append(page.Topics, topicRow{t.Replication(), topicSummary{t.Name, summary}, len(t.Partitions)})
		if !summary.Marks.Complete {
			page.Unmarked++
		}
	}
	v.show(http.StatusOK, "topics", "topics", "Topics", page)
	return nil
}
