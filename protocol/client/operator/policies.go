package operator

import (
	"cmp"
	"slices"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// Policy describes a policy. Its JSON is the output of `balsa policy list`.
type Policy struct {
	VHost      string          `json:"vhost"`
	Name       string          `json:"name"`
	Operator   bool            `json:"operator"`
	Pattern    string          `json:"pattern"`
	ApplyTo    string          `json:"apply_to"`
	Priority   int64           `json:"priority"`
	Definition amqp.Table      `json:"definition"`
	Ignored    routing.Ignored `json:"ignored,omitzero"`
	// These count the entries to which it applies.
	Queues    int64 `json:"queues"`
	Exchanges int64 `json:"exchanges"`
}

// Kind returns "operator" or "ordinary".
func (p Policy) Kind() string {
	if p.Operator {
		return "operator"
	}
	return "ordinary"
}

// DescribePolicies returns the policies by virtual host, the highest priority first.
func (t Topology) DescribePolicies() []Policy {
	queues, exchanges := map[*routing.Policy]int64{}, map[*routing.Policy]int64{}
	for entry := range t.All() {
		switch e := entry.(type) {
		case *routing.Queue:
			queues[t.Policy(e.Name.Sibling(e.Applied.Policy), false)]++
			queues[t.Policy(e.Name.Sibling(e.Applied.OperatorPolicy), true)]++
		case *routing.Exchange:
			exchanges[t.Policy(e.Name.Sibling(e.Applied.Policy), false)]++
		}
	}
	all := []Policy{}
	for p := range t.Policies() {
		all = append(all, Policy{
			p.Name.VHost, p.Name.Name, p.Operator, p.Pattern, p.ApplyTo, p.Priority, p.Definition,
			routing.IgnoredIn(p), queues[p], exchanges[p],
		})
	}
	slices.SortFunc(all, func(a, b Policy) int {
		return cmp.Or(cmp.Compare(a.VHost, b.VHost), cmp.Compare(b.Kind(), a.Kind()),
			cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	return all
}
