package management

import (
	"strings"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
)

func (r *request) policies() (any, *refusal)         { return r.listPolicies(false) }
func (r *request) operatorPolicies() (any, *refusal) { return r.listPolicies(true) }

func (r *request) listPolicies(operator bool) (any, *refusal) {
	var rows []object
	for p := range r.state.Policies() {
		if p.Operator == operator && r.inVHost(p.Name.VHost) && routing.Visible(p, r.rights) {
			rows = append(rows, object{
				"vhost": p.Name.VHost, "name": p.Name.Name, "pattern": p.Pattern, "apply-to": p.ApplyTo,
				"priority": p.Priority, "definition": p.Definition,
			})
		}
	}
	return r.list(rows)
}

// addPolicies adds the policies of a queue to its row, with the keys that have an effect.
func addPolicies(row object, settings amqp.Table, applied routing.Applied) {
	definition := amqp.Table{}
	for _, f := range settings {
		definition = definition.With(strings.TrimPrefix(f.Name, "x-"), f.Value)
	}
	row["effective_policy_definition"] = definition
	if applied.Policy != "" {
		row["policy"] = applied.Policy
	}
	if applied.OperatorPolicy != "" {
		row["operator_policy"] = applied.OperatorPolicy
	}
}
