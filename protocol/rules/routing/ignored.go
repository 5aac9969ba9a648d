package routing

import (
	"slices"
	"strings"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

// Ignored names the arguments and keys of policies that have an effect in RabbitMQ, and none here.
type Ignored struct {
	// Missed would change which messages arrive, or when.
	Missed []string `json:"missed,omitempty"`
	// Harmless tune how RabbitMQ stores or places a queue.
	Harmless []string `json:"harmless,omitempty"`
}

// harmlessKeys are keys of policies, and with "x-" arguments.
var harmlessKeys = []string{
	"queue-mode", "queue-version", "max-in-memory-length", "max-in-memory-bytes", "stream-filter-size-bytes",
	"queue-leader-locator", "queue-master-locator", "quorum-initial-group-size", "quorum-target-group-size",
	"target-group-size", "initial-cluster-size", "consumer-disconnected-timeout",
	"ha-mode", "ha-params", "ha-sync-mode", "ha-sync-batch-size", "ha-promote-on-shutdown", "ha-promote-on-failure",
}

// missedKeys are likewise. They belong to plugins, or to releases after RabbitMQ 4.2.
var missedKeys = []string{
	"federation-upstream", "federation-upstream-set", "federation-upstream-pattern", "shards-per-node", "routing-key",
	"message-deduplication", "cache-size", "cache-ttl", "cache-persistence",
	"delayed-retry-type", "delayed-retry-min", "delayed-retry-max",
}

// strategyKey asks at most for dead letters that are not lost, which holds for every queue.
const strategyKey = "dead-letter-strategy"

// typesOfIgnored has the keys without a setting that only some types of queues know in RabbitMQ 4.
var typesOfIgnored = map[string]queueing.QueueTypes{
	"initial-cluster-size": queueing.Stream,

	strategyKey: queueing.Quorum, "target-group-size": queueing.Quorum,
	"max-in-memory-length": queueing.Quorum, "max-in-memory-bytes": queueing.Quorum,

	"queue-mode": queueing.Classic, "queue-master-locator": queueing.Classic,
	"ha-mode": queueing.Classic, "ha-params": queueing.Classic, "ha-sync-mode": queueing.Classic,
	"ha-promote-on-shutdown": queueing.Classic, "ha-promote-on-failure": queueing.Classic,
}

func hasEffect(policyKey string) bool {
	_, byPolicy := typesOf("x-" + policyKey)
	return byPolicy || policyKey == ArgAlternate || policyKey == strategyKey
}

// IsPolicyKey says whether balsa, RabbitMQ or one of its usual plugins knows a key of a policy.
func IsPolicyKey(name string) bool {
	return hasEffect(name) || slices.Contains(harmlessKeys, name) || slices.Contains(missedKeys, name)
}

// IgnoredIn returns the ignored arguments of a queue or an exchange, or the ignored keys of a policy.
// Other arguments mean nothing to RabbitMQ either, but it refuses a policy with an unknown key.
func IgnoredIn(entry Entry) (found Ignored) {
	var arguments amqp.Table
	switch e := entry.(type) {
	case *Queue:
		arguments = e.Arguments
	case *Exchange:
		arguments = e.Arguments
	case *Policy:
		for _, f := range e.Definition {
			if slices.Contains(harmlessKeys, f.Name) {
				found.Harmless = append(found.Harmless, f.Name)
			} else if !hasEffect(f.Name) {
				found.Missed = append(found.Missed, f.Name)
			}
		}
	}
	for _, f := range arguments {
		switch name, ok := strings.CutPrefix(f.Name, "x-"); {
		case ok && slices.Contains(harmlessKeys, name):
			found.Harmless = append(found.Harmless, f.Name)
		case ok && slices.Contains(missedKeys, name):
			found.Missed = append(found.Missed, f.Name)
		}
	}
	return found
}

// Ignored is IgnoredIn for a queue or an exchange together with its policies.
func (t Topology) Ignored(entry Entry) Ignored {
	found := IgnoredIn(entry)
	for _, p := range t.policiesOf(entry) {
		more := IgnoredIn(p)
		found = Ignored{append(found.Missed, more.Missed...), append(found.Harmless, more.Harmless...)}
	}
	return found
}

// policiesOf returns the policy and the operator policy of a queue or an exchange, if it has them.
func (t Topology) policiesOf(entry Entry) []*Policy {
	name, _, _, applied := governed(entry)
	return slices.DeleteFunc([]*Policy{
		t.Policy(name.Sibling(applied.Policy), false), t.Policy(name.Sibling(applied.OperatorPolicy), true),
	}, func(p *Policy) bool { return p == nil })
}
