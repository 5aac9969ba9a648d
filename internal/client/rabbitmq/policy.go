package rabbitmq

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
)

// policy is a policy or an operator policy.
type policy struct {
	named

	Pattern    string
	ApplyTo    string `json:"apply-to"`
	Priority   int64
	Definition Arguments

	operator bool
	matches  func(name string) bool
}

// The kinds of things to which policies apply.
const (
	exchange = "exchange"
	classic  = "classic"
	quorum   = "quorum"
)

// counterparts has the argument for each key of a policy that has an effect in balsa.
var counterparts = map[string]string{
	"alternate-exchange": routing.ArgAlternate, "message-ttl": routing.ArgMessageTTL, "expires": routing.ArgExpires,
	"dead-letter-exchange": routing.ArgDeadLetterExchange, "dead-letter-routing-key": routing.ArgDeadLetterKey,
	"max-length": routing.ArgMaxLength, "max-length-bytes": routing.ArgMaxBytes, "overflow": routing.ArgOverflow,
	"delivery-limit": routing.ArgDeliveryLimit, "consumer-timeout": routing.ArgConsumerTimeout,
}

// foreign has the keys that a type of queue does not know in RabbitMQ 4. It skips a whole policy that
// has one of them.
var foreign = map[string][]string{
	classic: {
		"max-age", "stream-max-segment-size-bytes", "initial-cluster-size", "delivery-limit", "dead-letter-strategy",
		"max-in-memory-length", "max-in-memory-bytes", "target-group-size",
	},
	quorum: {
		"max-age", "stream-max-segment-size-bytes", "initial-cluster-size", "max-priority", "queue-mode", "ha-mode",
		"ha-params", "ha-sync-mode", "ha-promote-on-shutdown", "ha-promote-on-failure", "queue-master-locator",
	},
}

func (p *policy) String() string {
	if p.operator {
		return describe("operator policy", p.named)
	}
	return describe("policy", p.named)
}

// compilePattern compiles a regular expression. Go has no lookahead, but policies often begin with a
// negative one, as in ^(?!amq\.). That form is matched in two steps.
func compilePattern(pattern string) (matches func(string) bool, _ error) {
	const never, maxBytes = `[^\s\S]`, 4096 // the search for the closing parenthesis is quadratic
	body, negates := strings.CutPrefix(pattern, "^(?!")
	for i := 0; negates && i < min(len(body), maxBytes); i++ {
		if body[i] != ')' {
			continue
		}
		excluded, err := regexp.Compile("^(?:" + body[:i+1])
		if err != nil {
			continue
		}
		rest, restErr := regexp.Compile("^" + body[i+1:])
		alternatives, err := regexp.Compile(never + body[i+1:])
		return func(name string) bool {
			return alternatives.MatchString(name) || !excluded.MatchString(name) && rest.MatchString(name)
		}, cmp.Or(restErr, err)
	}
	whole, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	return whole.MatchString, nil
}

func (p *policy) appliesTo(kind, name string) bool {
	if slices.ContainsFunc(p.Definition, func(f amqp.Field) bool { return slices.Contains(foreign[kind], f.Name) }) {
		return false
	}
	switch p.ApplyTo {
	case "", "all", kind + "s", kind + "_queues":
		return p.matches(name)
	}
	return p.ApplyTo == "queues" && kind != exchange && p.matches(name)
}

// addPolicy fails if it cannot tell where a policy applies: one of a lower priority would take its
// place, and might delete messages.
func (p *planner) addPolicy(one *policy) (err error) {
	if one.matches, err = compilePattern(one.Pattern); err != nil {
		return fmt.Errorf("%s: %w; rewrite its pattern in the syntax of RE2", one, err)
	}
	p.policies[one.VHost] = append(p.policies[one.VHost], one)
	var lacking []string
	for _, f := range one.Definition {
		if counterparts[f.Name] == "" {
			lacking = append(lacking, f.Name)
		}
	}
	if len(lacking) > 0 {
		p.leaveOut("%s of %s", strings.Join(lacking, ", "), one)
	}
	return nil
}

// policyOf returns the arguments from the policy and the operator policy with the highest priorities.
// Where both set a limit, the lower one holds. A negative limit is none.
func (p *planner) policyOf(kind string, n named) (merged amqp.Table) {
	for _, operator := range []bool{false, true} {
		matching := slices.DeleteFunc(slices.Clone(p.policies[n.VHost]), func(one *policy) bool {
			return one.operator != operator || !one.appliesTo(kind, n.Name)
		})
		if len(matching) == 0 {
			continue
		}
		best := slices.MaxFunc(matching, func(a, b *policy) int { return cmp.Compare(a.Priority, b.Priority) })
		for _, f := range best.Definition {
			argument := counterparts[f.Name]
			own, limited := merged.Int(argument)
			limit, _ := amqp.Int(f.Value)
			switch {
			case argument == "", (argument == routing.ArgAlternate) != (kind == exchange):
			case limited && own >= 0 && (limit < 0 || own < limit):
			default:
				merged = merged.With(argument, f.Value)
			}
		}
	}
	return merged
}
