package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/denial"
	"balsa/internal/safetext"
	"balsa/protocol/queue"
)

// queuesPage is the list of queues.
type queuesPage struct {
	Find    string
	Queues  []queueStats
	Pages   *pages
	Refresh string // URL
}

// queueStats are the numbers of a queue for one of its groups.
type queueStats struct{ queue.Stats }

// Oldest returns the age of the oldest message; negative: there is none.
func (s queueStats) Oldest() time.Duration {
	return time.Duration(s.OldestSeconds * float64(time.Second))
}

// Fans says whether the queue has another name than the group, as queues with several groups have
// it.
func (s queueStats) Fans() bool { return s.Queue != s.Group }

// URL returns the page of the queue for this group, and LettersURL that of its dead letters.
func (s queueStats) URL() string { return queueURL(s.Queue, "", s.Group, nil) }

func (s queueStats) LettersURL() string { return queueURL(s.Queue, "/dead", s.Group, nil) }

// sources returns the topics that the queue subscribes to.
func (s queueStats) sources() (topics []string) {
	for _, p := range s.Partitions {
		if p.Topic != "" && !slices.Contains(topics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	return topics
}

// queueURL returns the URL of a page of a queue. page is empty or begins with a slash.
func queueURL(name, page, group string, more url.Values) string {
	query := url.Values{}
	maps.Copy(query, more)
	if group != name && group != "" {
		query.Set("group", group)
	}
	if len(query) == 0 {
		return "/queues/" + url.PathEscape(name) + page
	}
	return "/queues/" + url.PathEscape(name) + page + "?" + query.Encode()
}

// queues lists the queues with their numbers.
func (v *visit) queues() error {
	ctx := v.r.Context()
	names, err := v.cluster.Queues.Names(ctx)
	if err != nil {
		return err
	}
	page := &queuesPage{Find: typed(v.r.URL.Query(), "find"), Refresh: v.r.URL.RequestURI()}
	names = slices.DeleteFunc(withoutLetters(names), func(name string) bool { return !hasText(name, page.Find) })
	names, page.Pages = pageOf(names, v.r.URL)
	if len(names) > 0 {
		stats, err := v.cluster.Queues.Stats(ctx, names...)
		if err != nil {
			return err
		}
		for _, s := range stats {
			page.Queues = append(page.Queues, queueStats{s})
		}
	}
	v.answer(v.wanted("queues"), "queues", "queues", "Queues", page)
	return nil
}

// withoutLetters leaves out the queues that have the dead letters of others, whose pages show them.
func withoutLetters(queues []string) []string {
	all := make(map[string]bool, len(queues))
	for _, name := range queues {
		all[name] = true
	}
	return slices.DeleteFunc(slices.Clone(queues), func(name string) bool {
		home, isLetters := strings.CutSuffix(name, queue.DeadLetterSuffix)
		return isLetters && all[home]
	})
}

// queuePage is the page of a queue: the messages that wait there, or its dead letters.
type queuePage struct {
	messagesPage

	Queue   queueStats
	Groups  []string
	Dead    bool     // the messages are dead letters
	Sources []string // topics that the queue subscribes to
	Source  string   // the one of them whose messages are shown; empty: they are the queue's own
	Hidden  bool     // the user may not read the messages, and sees only the numbers
}

// Owns says whether the page can move and delete single messages: those that no other group needs.
func (p *queuePage) Owns() bool { return p.Dead || p.Source == "" && !p.Queue.Fans() }

// SourceURL returns the URL of the messages that a subscription brings.
func (p *queuePage) SourceURL(topic string) string {
	return queueURL(p.Queue.Queue, "", p.Queue.Group, url.Values{"source": {topic}})
}

// Act returns the URL of an action on all messages of the list, and ActOn that of one on the open
// message.
func (p *queuePage) Act(action string) string { return p.act(action, url.Values{}) }

func (p *queuePage) ActOn(action string) string { return p.act(action, url.Values{"open": {p.Open}}) }

func (p *queuePage) act(action string, query url.Values) string {
	if p.Dead {
		query.Set("dead", "1")
	}
	return queueURL(p.Queue.Queue, action, p.Queue.Group, query)
}

// waiting shows the messages of a queue that are not done, the oldest first.
func (v *visit) waitingMessages() error { return v.queue(false) }

// deadLetters shows the messages that were given up.
func (v *visit) deadLetters() error { return v.queue(true) }

func (v *visit) queue(dead bool) error {
	stats, groups, err := v.queueStats()
	if err != nil {
		return err
	}
	page := &queuePage{Queue: stats, Groups: groups, Dead: dead, Sources: stats.sources()}
	base, topic, group := "/queues/"+url.PathEscape(stats.Queue), stats.Queue, stats.Group
	if dead {
		base, topic, group = base+"/dead", cmp.Or(stats.DeadLetterTopic, stats.Queue), stats.DeadLetterTopic
	}
	query := v.r.URL.Query()
	if source := query.Get("source"); !dead && slices.Contains(page.Sources, source) {
		page.Source, topic = source, source
	}
	if part := v.wanted("figures"); part != "" {
		page.Base = v.r.URL.RequestURI()
		v.answer(part, "queue", "", "", page)
		return nil
	}
	if page.look, err = parseLook(base, topic, true, query); err != nil {
		return err
	}
	page.group, page.source = query.Get("group"), page.Source
	part, err := v.fillQueue(page, topic, group)
	if denial.Is(err) && part == "" {
		page.Hidden, err = true, nil
	}
	if err != nil {
		return err
	}
	if page.Problem != nil {
		v.show(page.Problem.Status, "queue", "queues", stats.Queue, page)
		return nil
	}
	v.answer(part, "queue", "queues", stats.Queue, page)
	return nil
}

// fillQueue reads the messages of a queue's page, as fill does.
func (v *visit) fillQueue(page *queuePage, topic, group string) (part string, err error) {
	if page.Dead && page.Queue.DeadLetterTopic == "" {
		// The queue keeps no dead letters, or the user may not know where.
		_, err := v.cluster.Queues.Settings(v.r.Context(), page.Queue.Queue)
		return "", err
	}
	from, err := v.undone(topic, group)
	if err != nil {
		return "", err
	}
	if page.Dead {
		from.restrict(page.Queue.Queue)
	}
	part, err = v.fill(&page.messagesPage, from)
	if missing, ok := errors.AsType[*plainError](err); ok && page.Dead && missing.Status == http.StatusNotFound {
		err = nil // the first dead letter creates its topic
	}
	return part, err
}

// queueStats returns the numbers of the queue in the path, for the group in the query or its first
// one, and the names of its groups.
func (v *visit) queueStats() (queueStats, []string, error) {
	name, group := v.r.PathValue("queue"), v.r.FormValue("group")
	ctx := v.r.Context()
	if err := v.cluster.Queues.Exists(ctx, name); err != nil {
		return queueStats{}, nil, err
	}
	all, err := v.cluster.Queues.Stats(ctx, name)
	if err != nil {
		return queueStats{}, nil, err
	}
	var groups []string
	for _, s := range all {
		groups = append(groups, s.Group)
	}
	i := max(0, slices.Index(groups, cmp.Or(group, name)))
	if len(all) == 0 || group != "" && groups[i] != group {
		return queueStats{}, nil, &plainError{
			http.StatusNotFound, "Queue " + name + " keeps no messages for this group",
			"Add one with: balsa queue create " + name + " --if-not-exists " + safetext.Flag("--group", cmp.Or(group, name)),
		}
	}
	return queueStats{all[i]}, groups, nil
}

// undone returns the messages of a topic that are not done for a group.
func (v *visit) undone(topic, group string) (source, error) {
	states, err := v.cluster.Queues.DescribeDecided(v.r.Context(), group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return source{}, fmt.Errorf("read what group %s has done: %w", group, err)
	}
	from := source{starts: map[int32]int64{}}
	for partition, state := range states[topic] {
		from.starts[partition] = state.Start
	}
	from.has = func(record *kgo.Record) bool {
		state := states[topic][record.Partition]
		return !state.Done(record.Offset)
	}
	from.note = func(record *kgo.Record) string {
		if state := states[topic][record.Partition]; record.Offset >= state.KnownEnd() {
			return "may be done"
		}
		return ""
	}
	return from, nil
}

// restrict leaves only the dead letters of a queue, because several can share a topic. Each has the
// reason with it.
func (s *source) restrict(name string) {
	undone := s.has
	s.has = func(record *kgo.Record) bool {
		letter := queue.ParseDeadLetter(record) // a message of a subscription has another topic
		return (letter.Topic == name || letter.Group == name) && undone(record)
	}
	s.note = func(record *kgo.Record) string {
		letter := queue.ParseDeadLetter(record)
		if letter.Deliveries > 0 {
			return letter.Reason + ", " + plural(letter.Deliveries, "delivery")
		}
		return letter.Reason
	}
}

// purgeable returns how many messages a purge deletes; negative: unknown.
func (s queueStats) purgeable(ctx context.Context, c *Cluster) int64 {
	stored, err := c.Queues.Purgeable(ctx, s.Queue)
	if err != nil {
		return -1
	}
	n := int64(0)
	for _, p := range stored {
		n += p.Messages
	}
	return n
}
