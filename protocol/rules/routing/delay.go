package routing

import (
	"slices"

	"balsa/protocol/amqp"
)

// A delayed message waits in its queue. A stream cannot hold one back, so it must not get one.

// checkDelayedBinding refuses a new binding that would lead delayed messages straight to a stream. So
// its subscriber gets the error, and not the publishers.
func (s State) checkDelayedBinding(source *Exchange, b *Binding) *amqp.Error {
	if source.Type == Delayed && !b.ToExchange && s.Kind(b.Target().Topic()) == StreamTopic {
		return cannotDelay(b.Target())
	}
	return nil
}

// IsDelayed says whether a message has to wait at the end of its route.
func (m *Message) IsDelayed(route Route) bool {
	delays := func(f amqp.Field) bool { return delayIn(f) > 0 }
	return route.Delayed && slices.ContainsFunc(m.Properties.Headers(), delays)
}

// CheckDelay refuses a message for which IsDelayed holds, if its route from an exchange ends at a stream.
func (s State) CheckDelay(exchange Name, route Route) *amqp.Error {
	for _, queue := range route.Queues {
		if to := exchange.Sibling(queue); s.Kind(to.Topic()) == StreamTopic {
			return cannotDelay(to)
		}
	}
	return nil
}

func cannotDelay(stream Name) *amqp.Error {
	return failed("%s is a stream, which cannot delay messages: bind a queue to the exchange of type %s",
		stream.AsQueue(), Delayed)
}
