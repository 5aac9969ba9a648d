package remote

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/log/batch"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// writeToExchange routes the dead letters of a queue through its dead-letter exchange. After an
// error all of them are written again, so some queues may get them twice.
func (l *DeadLetters) writeToExchange(ctx context.Context, from metadata.TopicPartition, letters []batch.Record) error {
	if err := l.Recent(ctx); err != nil {
		return err
	}
	image := l.Image()
	source := image.TopicByID(from.Topic)
	if source == nil {
		return nil
	}
	byTopic := map[string][]batch.Record{}
	for i := range letters {
		if err := l.route(image, image.Routing.Queue(source.Name), &letters[i], byTopic); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byTopic)) {
		t := image.Topic(name)
		if err := l.insist(ctx, from, l.place(t, from, byTopic[name])); err != nil && l.Image().TopicByID(t.ID) != nil {
			return err
		}
	}
	return nil
}

// route adds a dead letter to the records of its destinations.
func (l *DeadLetters) route(
	image *metadata.Image, q *routing.Queue, letter *batch.Record, byTopic map[string][]batch.Record,
) error {
	name, _, ok := q.DeadLetterExchange()
	if !ok {
		return nil // its policy has just changed
	}
	exchange := image.Routing.Exchange(name)
	if exchange == nil {
		l.warnOfDrop(q, "the exchange does not exist")
		return nil
	}
	m, death, origin := readLetter(q, letter)
	origin = append(origin, batch.RecordHeader{Key: []byte(queueing.ExchangeHeader), Value: []byte(name.Name)})
	route, refused := image.Routing.Route(exchange, &m, m.Die(death), l.Allows)
	if refused == nil && m.IsDelayed(route) {
		refused = l.Resolver.Routing(image).CheckDelay(name, route)
	}
	if refused != nil {
		return refused
	}
	record, dropped := m.Record(route), "no binding matches"
	own, _ := routing.LinkOf(q)
	shared := map[string]batch.Record{} // by priority: queues share their records
	for _, queue := range route.Queues {
		t := image.Topic(name.Sibling(queue).Topic())
		switch link := (routing.Link{From: q.Name, To: name.Sibling(queue), Owner: own.Owner}); {
		case t == nil:
		case name.Name == "" && !l.Allows(link):
			route.Dormant = &link
		case m.Cycles(queue):
			l.warnOfDrop(q, "they would circle for ever through "+queue)
			dropped = ""
		default:
			level := m.PriorityIn(image.Routing.Queue(t.Name), t.Configs)
			if !m.Properties.Has(amqp.Priority) {
				level = ownPriority(letter)
			}
			if _, ok := shared[level]; !ok {
				shared[level] = withOrigin(origin, routing.WithPriority(record, level), letter.Timestamp)
			}
			byTopic[t.Name], dropped = append(byTopic[t.Name], shared[level]), ""
		}
	}
	switch {
	case dropped == "":
	case route.Dormant != nil: // a mistake in an ACL must not lose messages
		return fmt.Errorf("the owner of the route to '%s' lacks a right", route.Dormant.To.Name)
	default:
		l.warnOfDrop(q, dropped)
	}
	return nil
}

func (l *DeadLetters) warnOfDrop(q *routing.Queue, reason string) {
	if skipped, due := l.drops.Due(struct{}{}, time.Now(), time.Minute); due {
		exchange, _, _ := q.DeadLetterExchange()
		l.Logger.Warn("a dead-letter exchange drops messages", "vhost", q.Name.VHost, "queue", q.Name.Name,
			"exchange", exchange.Name, "reason", reason, "earlier", skipped)
	}
}

// readLetter returns the message in a dead letter, its death, and the headers that tell its origin.
func readLetter(
	q *routing.Queue, letter *batch.Record,
) (_ routing.Message, _ routing.Death, origin []batch.RecordHeader) {
	death := routing.Death{Queue: q, Time: time.UnixMilli(letter.Timestamp)}
	record := kgo.Record{Key: letter.Key, Value: letter.Value}
	for _, h := range letter.Headers {
		switch name := string(h.Key); {
		case strings.HasPrefix(name, queueing.DeadLetterHeaderPrefix), name == queueing.RecipientHeader:
			if origin = append(origin, h); name == queueing.ReasonHeader {
				death.Reason = deathReason(string(h.Value))
			}
		case strings.HasPrefix(name, queueing.EarlierPrefix):
			death.Again = true
		default:
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: h.Value})
		}
	}
	return routing.MessageOf(&record, q.Name.Name), death, origin
}

// ownPriority returns the priority that a dead letter has in a header of balsa, or "".
func ownPriority(letter *batch.Record) string {
	for _, h := range letter.Headers {
		if string(h.Key) == priority.Header {
			return string(h.Value)
		}
	}
	return ""
}

func deathReason(header string) string {
	switch header {
	case share.Expired.String():
		return routing.Expired
	case share.DeliveryLimit.String():
		return routing.DeliveryLimit
	case queueing.OverflowReason:
		return routing.MaxLength
	}
	return routing.Rejected
}

// withOrigin returns a record behind the headers of its origin, which a redrive needs.
func withOrigin(origin []batch.RecordHeader, r *kgo.Record, timestamp int64) batch.Record {
	letter := batch.Record{Timestamp: timestamp, Key: r.Key, Value: r.Value, Headers: slices.Clone(origin)}
	for _, h := range r.Headers {
		letter.Headers = append(letter.Headers, batch.RecordHeader{Key: []byte(h.Key), Value: h.Value})
	}
	return letter
}
