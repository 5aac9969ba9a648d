package management

import (
	"strings"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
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

// addSettings adds the arguments and the policies of a declared queue to its row. An altered setting has
// the value that holds: in the definition, and in place of its argument.
func (r *request) addSettings(row object, q *queue) {
	d := q.declared
	arguments, settings, applied := d.Arguments, d.Policy, d.Applied
	for _, s := range d.Settings() {
		configs := q.topic.Configs
		if s.OfGroup {
			configs = r.image.GroupConfigs(q.topic.Name)
		}
		holds := r.state.Origin(configs, d, s)
		if holds.Source != queueing.FromAlter && holds.Value == holds.Unaltered {
			continue
		}
		value, on := routing.ArgumentValue(s, holds.Value)
		if _, declared := arguments.Get(s.Argument); declared && on {
			arguments = arguments.With(s.Argument, value)
		} else {
			arguments = arguments.Without(s.Argument)
		}
		if settings = settings.Without(s.Argument); on {
			settings = settings.With(s.Argument, value)
		}
	}
	row["arguments"] = arguments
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
