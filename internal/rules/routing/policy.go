package routing

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"balsa/internal/amqp"
)

// Policy gives arguments to the queues and exchanges of a virtual host whose names match a pattern.
// The controller copies them into each such entry, so routing never matches a pattern.
type Policy struct {
	Name Name
	// Operator marks an operator policy. One policy of each kind applies to a queue.
	Operator   bool
	Pattern    string // a regular expression in the syntax of PCRE
	ApplyTo    string // one of PolicyTargets
	Priority   int64  // the highest one applies, and among equals the first name
	Definition amqp.Table
	Owner      Owner // for the dead-letter and alternate exchanges

	pattern *lazyPattern // nil outside a Topology
}

// Applied names the origin of an entry's field Policy. If it is zero, an import has fixed that field
// for this entry alone.
type Applied struct {
	Policy, OperatorPolicy string
	Owner                  Owner      // of Policy
	Fixed                  amqp.Table // from such an import, while only an operator policy applies
}

// IsZero says whether no policy applies.
func (a Applied) IsZero() bool { return a.Policy == "" && a.OperatorPolicy == "" }

// PolicyTargets are the values of Policy.ApplyTo.
var PolicyTargets = []string{"all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams"}

// exchangeTarget stands for exchanges among the types of queues.
const exchangeTarget = "exchange"

// foreignKeys has the keys that a type of queue does not know in RabbitMQ 4. It skips a whole policy
// that has one of them.
var foreignKeys = map[string][]string{
	classic: {
		"max-age", "stream-max-segment-size-bytes", "initial-cluster-size", "delivery-limit", "dead-letter-strategy",
		"max-in-memory-length", "max-in-memory-bytes", "target-group-size",
	},
	quorum: {
		"max-age", "stream-max-segment-size-bytes", "initial-cluster-size", "max-priority", "queue-mode", "ha-mode",
		"ha-params", "ha-sync-mode", "ha-promote-on-shutdown", "ha-promote-on-failure", "queue-master-locator",
	},
	stream: {
		"expires", "message-ttl", "dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy",
		"max-length", "max-in-memory-length", "max-in-memory-bytes", "max-priority", "overflow", "queue-mode",
		"delivery-limit", "target-group-size", "ha-mode", "ha-params", "ha-sync-mode", "ha-promote-on-shutdown",
		"ha-promote-on-failure", "queue-master-locator",
	},
}

// policyArguments are the arguments that a policy can set, by their names without "x-".
var policyArguments = []string{
	ArgMessageTTL, ArgExpires, ArgDeadLetterExchange, ArgDeadLetterKey, ArgMaxLength, ArgMaxBytes, ArgOverflow,
	ArgDeliveryLimit, ArgConsumerTimeout, ArgMaxAge, ArgSegmentBytes,
}

func (p *Policy) String() string {
	kind := "policy"
	if p.Operator {
		kind = "operator policy"
	}
	return fmt.Sprintf("%s '%s' in vhost '%s'", kind, p.Name.Name, p.Name.VHost)
}

func (p *Policy) key() key {
	return newKey(policyKind, p.Name.VHost).with(fmt.Sprint(p.Operator)).with(p.Name.Name)
}

func (p *Policy) owner() Owner            { return p.Owner }
func (p *Policy) withOwner(o Owner) Entry { return edited(p, func(p *Policy) { p.Owner = o }) }

// Policies yields all policies.
func (t Topology) Policies() iter.Seq[*Policy] { return below[*Policy](t, key{policyKind}) }

// Policy returns a policy, or nil.
func (t Topology) Policy(n Name, operator bool) *Policy {
	return at[*Policy](t, (&Policy{Name: n, Operator: operator}).key())
}

// Check refuses a policy that is malformed. Keys without an effect are allowed, because they decide
// where the policy applies.
func (p *Policy) Check() *amqp.Error {
	switch {
	case p.Name.Name == "":
		return failed("a policy in vhost '%s' has no name", p.Name.VHost)
	case !slices.Contains(PolicyTargets, p.ApplyTo):
		return failed("invalid apply-to '%s' for %s: want one of %v", p.ApplyTo, p, PolicyTargets)
	}
	if _, err := compilePattern(p.Pattern); err != nil {
		return failed("invalid pattern for %s: %v", p, err)
	}
	if p.Operator && p.routes() {
		return failed("%s cannot set a dead-letter or alternate exchange: use an ordinary policy", p)
	}
	rules := slices.Concat([]argumentRule{{ArgConsumerTimeout, integer(0, maxMillis)}}, queueArguments, streamArguments)
	return cmp.Or(checkArguments(p.String(), exchangeArguments, p.Definition),
		checkArguments(p.String(), rules, p.arguments(classic)))
}

// routes says whether the policy sends messages elsewhere.
func (p *Policy) routes() bool {
	return slices.ContainsFunc(p.Definition, func(f amqp.Field) bool {
		return f.Name == ArgAlternate || "x-"+f.Name == ArgDeadLetterExchange || "x-"+f.Name == ArgDeadLetterKey
	})
}

// Links returns the routes that the policy gives to queues and exchanges. From has no name.
func (p *Policy) Links() (links []Link) {
	all := p.Name.Sibling("")
	for _, entry := range []Entry{
		&Queue{Name: all, Policy: p.arguments(classic), Owner: p.Owner},
		&Exchange{Name: all, Policy: p.arguments(exchangeTarget), Owner: p.Owner},
	} {
		if l, ok := LinkOf(entry); ok {
			links = append(links, l)
		}
	}
	return links
}

// arguments returns the keys that take effect in a kind of entry, under the names of its arguments.
func (p *Policy) arguments(kind string) (all amqp.Table) {
	for _, f := range p.Definition {
		name := "x-" + f.Name
		if kind == exchangeTarget && f.Name == ArgAlternate {
			all = all.With(f.Name, f.Value)
		} else if kind != exchangeTarget && slices.Contains(policyArguments, name) {
			isTime := name == ArgMessageTTL || name == ArgExpires || name == ArgConsumerTimeout
			if ms, _ := amqp.Int(f.Value); isTime && ms > maxMillis { // RabbitMQ bounds only arguments
				f.Value = int64(maxMillis)
			}
			all = all.With(name, f.Value)
		}
	}
	return all
}

// suits says whether the policy is for a kind of entry.
func (p *Policy) suits(kind string) bool {
	switch p.ApplyTo {
	case "all", kind + "s", kind + "_queues":
	case "queues":
		if kind == exchangeTarget {
			return false
		}
	default:
		return false
	}
	isForeign := func(f amqp.Field) bool { return slices.Contains(foreignKeys[kind], f.Name) }
	return !slices.ContainsFunc(p.Definition, isForeign) && (kind != exchangeTarget || !p.Operator)
}

// outranks says whether p applies where both match. other may be nil.
func (p *Policy) outranks(other *Policy) bool {
	return other == nil ||
		cmp.Or(cmp.Compare(other.Priority, p.Priority), strings.Compare(p.Name.Name, other.Name.Name)) < 0
}

// withOperators adds the arguments of an operator policy to those of a policy. Where both set a limit,
// the lower one holds. A negative limit is none.
func withOperators(merged, operators amqp.Table) amqp.Table {
	for _, f := range operators {
		own, limited := merged.Int(f.Name)
		if limit, _ := amqp.Int(f.Value); !limited || own < 0 || 0 <= limit && limit <= own {
			merged = merged.With(f.Name, f.Value)
		}
	}
	return merged
}
