package console

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// queuePage is the page of a queue: the messages that are not done, or its dead letters.
type queuePage struct {
	messagesPage
	queueHead

	Dead    bool   // the messages are dead letters
	Source  string // the subscribed topic whose messages are shown; empty: they are the queue's own
	Hidden  bool   // the user may not read the messages, and sees only the numbers
	Refresh string // URL

	// Exchange names the dead-letter exchange, on the page of dead letters; empty: there is none.
	Exchange string
}

// Movable says whether the open message can be moved. To move it is to receive it, so it must be
// due, and no other group may need it.
func (p *queuePage) Movable() bool {
	s := p.Detail.Status
	return p.Dead || p.Source == "" && !p.Queue.Fans() && s.State != queue.InFlight && s.State != queue.Delayed
}

// InState returns the URL of the messages in a state. For the chosen state it is that of all.
func (p *queuePage) InState(state queue.MessageState) string {
	query := url.Values{}
	if state != p.State {
		query.Set("state", string(state))
	}
	if p.Source != "" {
		query.Set("source", p.Source)
	}
	return queueURL(p.Queue.Queue, "", p.Queue.Group, query)
}

// When writes a time with its distance from now.
func (p *queuePage) When(at time.Time) string { return human.Describe(at, p.Now) }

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

// waitingMessages shows the messages of a queue that are not done, the oldest first.
func (v *visit) waitingMessages() error { return v.queue("messages") }

// deadLetters shows the messages that were given up.
func (v *visit) deadLetters() error { return v.queue("dead") }

func (v *visit) queue(tab string) error {
	head, err := v.queueHead(v.r.PathValue("queue"), tab)
	if err != nil {
		return err
	}
	page := &queuePage{queueHead: head, Dead: tab == "dead", Refresh: v.r.URL.RequestURI()}
	stats, query := &page.Queue, v.r.URL.Query()
	base, topic, group := "/queues/"+url.PathEscape(stats.Queue), stats.Queue, stats.Group
	if source := query.Get("source"); page.Dead {
		base, topic, group = base+"/dead", cmp.Or(stats.DeadLetterTopic, stats.Queue), stats.DeadLetterTopic
	} else if slices.Contains(stats.Sources(), source) {
		page.Source, page.Current, topic = source, "from "+source, source
	}
	if page.look, err = parseLook(base, topic, true, query); err != nil {
		return err
	}
	page.group, page.source = query.Get("group"), page.Source
	part := v.wanted("figures")
	if part == "" {
		part, err = v.fillQueue(page, group)
	}
	if kafkaerr.IsDenied(err) && part == "" {
		page.Hidden, page.Messages, page.Detail, err = true, nil, nil, nil
	}
	if err != nil {
		return err
	}
	if part == "" && page.Dead && !stats.Fans() {
		if routing, err := v.ops.QueueRouting(v.r.Context(), stats.Queue); err != nil {
			return err
		} else if routing != nil {
			page.Exchange = routing.DeadLetters
		}
	}
	if part == "" && page.ShowsActivity() {
		stats.Activity = v.activities(stats.Stats)[0]
	}
	if page.Problem != nil {
		v.show(page.Problem.Status, "queue", "queues", stats.Label(), page)
		return nil
	}
	v.answer(part, "queue", "queues", stats.Label(), page)
	return nil
}

// ShowsActivity says whether the page has workers and charts. They would push the result of a search
// out of sight.
func (p *queuePage) ShowsActivity() bool { return !p.Dead && !p.searches() && p.at == nil }

// fillQueue reads the messages of a queue's page, as fill does.
func (v *visit) fillQueue(page *queuePage, group string) (part string, err error) {
	ctx := v.r.Context()
	if page.Dead && page.Queue.DeadLetterTopic == "" {
		// The queue keeps no dead letters, or the user may not know where.
		_, err := v.cluster.Queues.Settings(ctx, page.Queue.Queue)
		return "", err
	}
	search := queue.Search{Group: group, State: page.State, Key: page.Named, ID: page.Named}
	search.HasKey = v.registry().KeyMatcher(ctx, page.Named)
	inspector, err := v.cluster.Queues.Inspect(ctx, page.Topic, search)
	if _, missing := errors.AsType[*queue.NotFoundError](err); missing && page.Dead {
		return "", nil // the first dead letter creates its topic
	}
	if err != nil {
		return "", err
	}
	chosen := &selection{inspector: inspector, now: v.now()}
	if page.Dead {
		chosen.lettersOf = page.Queue.Queue
	}
	part, err = v.fill(&page.messagesPage, chosen.source(ctx))
	if err = cmp.Or(err, chosen.err); err != nil || page.Detail == nil || page.Detail.Missing {
		return part, err
	}
	// The open message may have left the state that the list shows.
	if inspector, err = v.cluster.Queues.Inspect(ctx, page.Topic, queue.Search{Group: group}); err == nil {
		page.Detail.Status, _, err = inspector.Match(ctx, page.Detail.record)
	}
	return part, err
}

// selection lets an Inspector choose the messages of a page.
type selection struct {
	inspector *queue.Inspector
	now       time.Time
	lettersOf string // only dead letters of this queue, because several can share a topic
	err       error  // the first one, which ends the reading
}

func (s *selection) source(ctx context.Context) source {
	return source{
		skip: func(partition int32, from int64) (next int64) {
			if s.err == nil {
				next, s.err = s.inspector.Skip(ctx, partition, from)
			}
			if s.err != nil {
				return math.MaxInt64
			}
			return next
		},
		has: func(r *kgo.Record) bool { return s.status(ctx, r).State != "" },
		annotate: func(m *message, r *kgo.Record) {
			m.Status = s.status(ctx, r)
			if m.DueIn = human.Roughly(max(0, m.Status.Due.Sub(s.now))); s.lettersOf != "" {
				letter := queue.ParseDeadLetter(r)
				m.Reason, m.Status.LastError = line([]byte(letter.Reason)), queueing.WorkerError(letter.LastError)
			}
		},
	}
}

// status returns the zero Status for a record that the page does not show.
func (s *selection) status(ctx context.Context, r *kgo.Record) (status queue.Status) {
	if s.lettersOf != "" { // the letter of a subscribed topic names the queue only as its group
		if letter := queue.ParseDeadLetter(r); letter.Topic != s.lettersOf && letter.Group != s.lettersOf {
			return status
		}
	}
	if s.err == nil {
		status, _, s.err = s.inspector.Match(ctx, r)
	}
	return status
}
