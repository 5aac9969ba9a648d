package routing

import (
	"cmp"
	"fmt"
	"slices"

	"balsa/protocol/amqp"
)

// differsFrom refuses a declaration that contradicts the existing exchange.
func (e *Exchange) differsFrom(current *Exchange) *amqp.Error {
	subject := e.Name.AsExchange()
	return cmp.Or(
		differ(subject, "type", e.Type, current.Type),
		differ(subject, "durable", e.Durable, current.Durable),
		differ(subject, "auto_delete", e.AutoDelete, current.AutoDelete),
		differ(subject, "internal", e.Internal, current.Internal),
		differ(subject, ArgDelayedType, e.routesAs(), current.routesAs()),
		argumentsDiffer(subject, exchangeArguments, e.Arguments, current.Arguments),
	)
}

// differsFrom refuses a declaration that contradicts the existing queue.
func (q *Queue) differsFrom(current *Queue) *amqp.Error {
	if q.Exclusive != current.Exclusive {
		return locked(q.Name)
	}
	subject, kind := q.Name.AsQueue(), q.kind()
	if _, named := q.Arguments.Get(ArgQueueType); !named && !current.IsStream() {
		kind = current.kind() // the program may count on RabbitMQ's default_queue_type
	}
	rules := queueArguments
	if current.IsStream() {
		rules = slices.Concat(rules, streamArguments)
	}
	return cmp.Or(
		differ(subject, "durable", q.Durable, current.Durable),
		differ(subject, "auto_delete", q.AutoDelete, current.AutoDelete),
		argumentsDiffer(subject, rules,
			q.Arguments.With(ArgQueueType, kind), current.Arguments.With(ArgQueueType, current.kind())),
	)
}

func locked(queue Name) *amqp.Error {
	return amqp.Errorf(amqp.ResourceLocked, "cannot obtain exclusive access to locked %s. It could be originally "+
		"declared on another connection or the exclusive property value does not match that of the original "+
		"declaration.", queue.AsQueue())
}

func differ(subject, name string, received, current any) *amqp.Error {
	if amqp.Equal(received, current) {
		return nil
	}
	return failed("inequivalent arg '%s' for %s: received '%s' but current is '%s'",
		name, subject, amqp.Text(received), amqp.Text(current))
}

func argumentsDiffer(subject string, rules []argumentRule, received, current amqp.Table) *amqp.Error {
	describe := func(value any, present bool) string {
		if !present {
			return "none"
		}
		return fmt.Sprintf("the value '%s' of type '%s'", amqp.Text(value), amqp.TypeName(value))
	}
	for _, rule := range rules {
		a, inReceived := received.Get(rule.name)
		b, inCurrent := current.Get(rule.name)
		if inReceived != inCurrent {
			return failed("inequivalent arg '%s' for %s: received %s but current is %s",
				rule.name, subject, describe(a, inReceived), describe(b, inCurrent))
		}
		if err := differ(subject, rule.name, a, b); err != nil {
			return err
		}
	}
	return nil
}
