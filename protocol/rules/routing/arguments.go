package routing

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

// The arguments of queues that routing reads by name. queueing.Settings has all.
const (
	ArgQueueType          = queueing.ArgQueueType
	ArgMessageTTL         = queueing.ArgMessageTTL
	ArgExpires            = queueing.ArgExpires
	ArgDeadLetterExchange = queueing.ArgDeadLetterExchange
	ArgDeadLetterKey      = queueing.ArgDeadLetterKey
	ArgDeliveryLimit      = queueing.ArgDeliveryLimit
	ArgSingleActive       = queueing.ArgSingleActive
	// ArgConsumerTimeout is neither checked nor compared in a declaration, as in RabbitMQ.
	ArgConsumerTimeout = queueing.ArgConsumerTimeout
)

// The arguments of exchanges and bindings.
const (
	ArgAlternate   = "alternate-exchange"
	ArgDelayedType = "x-delayed-type"
	ArgMatch       = "x-match"
)

// The values of ArgQueueType. All queues are replicated alike. The type only chooses RabbitMQ's
// rules for delivery limits and priorities.
const (
	classic = "classic"
	quorum  = "quorum"
	stream  = "stream" // see stream.go
)

const (
	// MaxMessageBytes is the size of the largest body, as RabbitMQ's max_message_size.
	MaxMessageBytes = 16 << 20
	// maxRecordBytes leaves room for the properties.
	maxRecordBytes = MaxMessageBytes + 1<<20
	maxMillis      = queueing.MaxMillis
)

// argumentRule checks the value of an argument. check returns the fault, or "".
type argumentRule struct {
	name  string
	check func(value any) string
}

var (
	queueArguments = append(
		rulesWhere(func(s *queueing.Setting) bool { return s.IsFor(false) && s.Argument != ArgConsumerTimeout }),
		argumentRule{ArgQueueType, oneOf(classic, quorum, stream)})
	streamArguments = rulesWhere(func(s *queueing.Setting) bool { return !s.IsFor(false) })
	policyArguments = rulesWhere(func(s *queueing.Setting) bool { return s.ByPolicy })
)

// rulesWhere returns the rules for the arguments of the settings that meet a condition.
func rulesWhere(wanted func(*queueing.Setting) bool) (rules []argumentRule) {
	for _, s := range settingsWhere(wanted) {
		check := integer(s.Least, s.Most)
		switch s.Form {
		case queueing.Age:
			check = maxAge
		case queueing.Segment:
			check = integer(0, math.MaxInt64)
		case queueing.Name:
			check = shortString
		case queueing.Toggle:
			check = oneOf(true, false)
		case queueing.Choice:
			var choices []any
			for _, choice := range s.Choices {
				choices = append(choices, choice)
			}
			check = oneOf(choices...)
		default:
		}
		rules = append(rules, argumentRule{s.Argument, check})
	}
	return rules
}

// typesOf returns the types of queues that know an argument in RabbitMQ, and whether a policy can set it.
func typesOf(argument string) (types queueing.QueueTypes, byPolicy bool) {
	for _, s := range queueing.Settings {
		if s.Argument == argument {
			types, byPolicy = types|s.Types, s.ByPolicy
		}
	}
	return types, byPolicy
}

var exchangeArguments = []argumentRule{{ArgAlternate, shortString}}

func integer(least, most int64) func(any) string {
	return func(value any) string {
		switch n, ok := amqp.Int(value); {
		case !ok:
			return "want an integer, got " + amqp.TypeName(value)
		case n < least:
			return fmt.Sprintf("want at least %d, got %d", least, n)
		case n > most:
			return fmt.Sprintf("want at most %d, got %d", most, n)
		}
		return ""
	}
}

func shortString(value any) string {
	if s, ok := value.(string); !ok || len(s) > amqp.MaxShortString {
		return fmt.Sprintf("want a string of up to %d bytes, got %s", amqp.MaxShortString, amqp.TypeName(value))
	}
	return ""
}

func oneOf(allowed ...any) func(any) string {
	return func(value any) string {
		if slices.Contains(allowed, value) {
			return ""
		}
		return fmt.Sprintf("want one of %v, got %s '%s'", allowed, amqp.TypeName(value), amqp.Text(value))
	}
}

func checkArguments(subject string, rules []argumentRule, tables ...amqp.Table) *amqp.Error {
	for _, t := range tables {
		if size := len(t.Encode()); size > MaxArguments {
			return failed("the arguments for %s have %d bytes, at most %d are allowed", subject, size, MaxArguments)
		}
		for _, rule := range rules {
			if value, ok := t.Get(rule.name); ok && rule.check(value) != "" {
				return failed("invalid arg '%s' for %s: %s", rule.name, subject, rule.check(value))
			}
		}
	}
	return nil
}

func failed(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.PreconditionFailed, format, args...)
}

func (q *Queue) check() *amqp.Error {
	subject := q.Name.AsQueue()
	if err := q.checkStream(); err != nil {
		return err
	}
	if err := checkArguments(subject, queueArguments, q.Arguments, q.Policy); err != nil {
		return err
	}
	_, _, routes := q.DeadLetterExchange()
	if _, keyed := q.Arguments.Get(ArgDeadLetterKey); keyed && !routes {
		return failed("invalid arg '%s' for %s: routing_key_but_no_dlx_defined", ArgDeadLetterKey, subject)
	}
	switch {
	case !q.Quorum() && !q.IsStream():
	case q.AutoDelete:
		return failed("invalid property 'auto-delete' for %s", subject)
	case q.IsExclusive():
		return failed("invalid property 'exclusive-owner' for %s", subject)
	case !q.Durable:
		return failed("invalid property 'non-durable' for %s", subject)
	}
	return nil
}

func (e *Exchange) check() *amqp.Error {
	if !slices.Contains([]string{Direct, Fanout, Topic, Headers}, e.routesAs()) {
		if e.Type == Delayed {
			return failed("Invalid argument, '%s' must be an existing exchange type", ArgDelayedType)
		}
		return failed("invalid exchange type '%s'", e.Type)
	}
	return checkArguments(e.Name.AsExchange(), exchangeArguments, e.Arguments, e.Policy)
}

// routesAs returns the type whose rule matches the bindings.
func (e *Exchange) routesAs() string {
	if e.Type == Delayed {
		kind, _ := amqp.Lookup[string](e.Arguments, ArgDelayedType)
		return kind
	}
	return e.Type
}

// Alternate returns the exchange for the messages that no binding matches.
func (e *Exchange) Alternate() (_ Name, ok bool) {
	name, ok := setting[string](e.Arguments, e.Policy, ArgAlternate)
	return e.Name.Sibling(name), ok
}

// setting returns the value of an argument, or else that of the policy.
func setting[T any](arguments, policy amqp.Table, name string) (value T, ok bool) {
	if value, ok = amqp.Lookup[T](arguments, name); ok {
		return value, true
	}
	return amqp.Lookup[T](policy, name)
}

// limit returns the lower one of an argument and the policy. A negative limit is none.
func (q *Queue) limit(name string) (n int64, ok bool) {
	own, declared := q.Arguments.Int(name)
	if n, ok = q.Policy.Int(name); declared && (!ok || n < 0 || 0 <= own && own < n) {
		return own, true
	}
	return n, ok
}

func (q *Queue) kind() string {
	kind, _ := amqp.Lookup[string](q.Arguments, ArgQueueType)
	return cmp.Or(kind, classic)
}

// IsExclusive says whether the queue belongs to one connection. q may be nil.
func (q *Queue) IsExclusive() bool { return q != nil && q.Exclusive != Holder{} }

// Quorum says whether the queue was declared as a quorum queue. q may be nil.
func (q *Queue) Quorum() bool { return q != nil && q.kind() == quorum }

// SingleActive says whether only one consumer at a time gets messages. q may be nil.
func (q *Queue) SingleActive() (single bool) {
	if q != nil {
		single, _ = amqp.Lookup[bool](q.Arguments, ArgSingleActive)
	}
	return single
}

// Expires returns how long the queue may be unused; 0: for ever. q may be nil.
func (q *Queue) Expires() time.Duration {
	if q == nil {
		return 0
	}
	ms, _ := q.limit(ArgExpires)
	return time.Duration(ms) * time.Millisecond
}

// ConsumerTimeout returns how long a consumer may hold a message unacknowledged; 0: for ever. q may be
// nil.
func (q *Queue) ConsumerTimeout() time.Duration {
	if q == nil {
		return 0
	}
	ms, _ := q.limit(ArgConsumerTimeout)
	return time.Duration(min(max(ms, 0), maxMillis)) * time.Millisecond
}

// OutlivesMessages says whether x-message-ttl ends no later than x-expires. A policy does not count,
// because older messages may never expire.
func (q *Queue) OutlivesMessages() bool {
	ms, ok := q.Arguments.Int(ArgMessageTTL)
	return ok && ms <= q.Expires().Milliseconds()
}

// DeadLetterExchange returns the exchange for dead letters. routingKey is nil if they keep theirs.
// q may be nil.
func (q *Queue) DeadLetterExchange() (exchange Name, routingKey *string, ok bool) {
	if q == nil {
		return Name{}, nil, false
	}
	if own, set := setting[string](q.Arguments, q.Policy, ArgDeadLetterKey); set {
		routingKey = &own
	}
	name, ok := setting[string](q.Arguments, q.Policy, ArgDeadLetterExchange)
	return q.Name.Sibling(name), routingKey, ok
}
