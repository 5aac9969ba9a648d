package routing

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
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

// queueTypes has the types of queues by their names.
var queueTypes = map[string]queueing.QueueTypes{
	classic: queueing.Classic, quorum: queueing.Quorum, stream: queueing.Stream,
}

// isForeign says whether a type of queue does not know a key in RabbitMQ 4. It skips a whole policy
// that has such a key.
func isForeign(policyKey, kind string) bool {
	types, _ := typesOf("x-" + policyKey)
	types |= typesOfIgnored[policyKey]
	return types != 0 && kind != exchangeTarget && types&queueTypes[kind] == 0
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
	return cmp.Or(checkArguments(p.String(), exchangeArguments, p.Definition),
		checkArguments(p.String(), policyArguments, p.arguments(classic)))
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
		} else if _, byPolicy := typesOf(name); byPolicy && kind != exchangeTarget {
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
	foreign := func(f amqp.Field) bool { return isForeign(f.Name, kind) }
	return !slices.ContainsFunc(p.Definition, foreign) && (kind != exchangeTarget || !p.Operator)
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
