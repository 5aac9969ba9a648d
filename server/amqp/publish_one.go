package amqp

import (
	"cmp"
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
)

// maxSends is how many queues PublishOne writes to at once.
const maxSends = 64

// PublishOne publishes a message for a caller who has no connection, such as a user of the console.
// The message passes the checks, the routing and the counts of basic.publish. PublishOne returns when
// all queues have answered, with a Copy for each. It returns none for an unroutable message. It does
// not wait for space on a full disk. The error is an *amqp.Error, and means that nothing was sent.
func (s *Server) PublishOne(
	ctx context.Context, caller access.Caller, vhost string, m routing.Message,
) ([]routing.Copy, error) {
	from := &session{caller: caller, client: s.Client(caller), userName: caller.Principal.Name, vhost: vhost}
	p := &publishing{Message: m, mandatory: true}
	if err := cmp.Or(checkSizes(vhost, &m), from.checkProperties(p, "")); err != nil {
		return nil, err
	}
	if err := s.route(from, p); err != nil {
		return nil, err
	}
	s.counts.published.Add(1)
	var copies []routing.Copy
	rights := s.Rights(caller)
	for i, err := range s.sendCopies(ctx, from, p) {
		if isNotFound(err) {
			continue
		}
		c := routing.Copy{Queue: s.resolve(vhost, p.route.Queues[i]), Err: err}
		c.Hidden = !rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, c.Queue.Topic())
		p.routed, p.refused, copies = p.routed || err == nil, p.refused || err != nil, append(copies, c)
	}
	p.copies = len(copies)
	s.traffic.countPublish(vhost, p)
	switch {
	case p.refused:
		s.counts.refused.Add(1)
	case !p.routed:
		s.counts.unroutable.Add(1)
	}
	if p.refused && len(copies) == 0 {
		return nil, amqp.Errorf(amqp.AccessRefused,
			"your binding routes nothing, because you lack a right for it: see `balsa doctor`")
	}
	return copies, nil
}

// checkSizes refuses a message that no client could put into frames.
func checkSizes(vhost string, m *routing.Message) *amqp.Error {
	switch properties := len(m.Properties.Encode()); {
	case max(len(vhost), len(m.Exchange), len(m.Key)) > amqp.MaxShortString:
		return failed("a routing key or a name has at most %d bytes", amqp.MaxShortString)
	case properties > maxFrame:
		return failed("the headers and properties have %d bytes, and the limit is %d", properties, maxFrame)
	case len(m.Body) > routing.MaxMessageBytes:
		return tooLarge(uint64(len(m.Body)))
	}
	return nil
}

// sendCopies stores a routed message, and returns the answer of each queue of its route.
func (s *Server) sendCopies(ctx context.Context, from *session, p *publishing) []error {
	image, record := s.Machine.Image(), p.Record(p.route)
	answers, slots := make([]error, len(p.route.Queues)), make(chan struct{}, maxSends)
	var sends sync.WaitGroup
	for i, name := range p.route.Queues {
		topic := s.resolve(from.vhost, name).Topic()
		t := image.Topic(topic)
		if t == nil {
			answers[i] = &queue.NotFoundError{Queue: topic}
			continue
		}
		slots <- struct{}{}
		sends.Go(func() {
			answers[i] = from.client.Routed.Send(ctx, topic, p.copyFor(image, t, record)).FirstErr()
			<-slots
		})
	}
	sends.Wait()
	return answers
}
