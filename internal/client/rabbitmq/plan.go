package rabbitmq

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
)

// Plan has the part of some definitions that balsa can take, and names the rest.
type Plan struct {
	entries        []routing.Entry // the bindings come last
	leftOut, notes []string
}

type planner struct {
	Plan

	only     string // the virtual host to import; empty: all
	implied  string // the virtual host of elements that name none
	found    bool   // the file has something in the virtual hosts to import
	defaults map[string]string
	policies map[string][]*policy

	omittedExchanges, omittedQueues map[named]bool
}

// Read reads definitions in UTF-8. vhost chooses one virtual host of a broker's export, or is the
// destination for the export of a single one. It may be empty.
func Read(input io.Reader, vhost string) (*Plan, error) {
	d, err := readDefinitions(input)
	if err != nil {
		return nil, err
	}
	p := planner{
		Plan: Plan{leftOut: []string{}, notes: []string{}},
		only: vhost, implied: cmp.Or(vhost, d.OriginalVHost, routing.DefaultVHost),
		defaults: map[string]string{}, policies: map[string][]*policy{},
		omittedExchanges: map[named]bool{}, omittedQueues: map[named]bool{},
	}
	p.addVHosts(&d)
	p.leaveOutSecurity(&d)
	if err := p.addParameters(&d); err != nil {
		return nil, err
	}
	for _, e := range d.Exchanges {
		if p.wants(&e.VHost) {
			p.addExchange(&e)
		}
	}
	for _, q := range d.Queues {
		if p.wants(&q.VHost) {
			p.addQueue(&q)
		}
	}
	for _, b := range d.Bindings {
		if p.wants(&b.VHost) {
			p.addBinding(&b)
		}
	}
	if vhost != "" && !p.found {
		return nil, fmt.Errorf("they have nothing in vhost '%s'", vhost)
	}
	slices.Sort(p.leftOut)
	p.leftOut = slices.Compact(p.leftOut)
	return &p.Plan, nil
}

// wants completes the virtual host of an element, and says whether it is to be imported.
func (p *planner) wants(vhost *string) bool {
	*vhost = cmp.Or(*vhost, p.implied)
	wanted := p.only == "" || *vhost == p.only
	p.found = p.found || wanted
	return wanted
}

func (p *planner) leaveOut(format string, args ...any) {
	p.leftOut = append(p.leftOut, fmt.Sprintf(format, args...))
}

func describe(kind string, n named) string {
	return fmt.Sprintf("%s '%s' in vhost '%s'", kind, n.Name, n.VHost)
}

func (p *planner) addVHosts(d *definitions) {
	if d.Metadata != (vhostMetadata{}) {
		d.VHosts = append(d.VHosts, vhost{Metadata: d.Metadata})
	}
	for _, v := range d.VHosts {
		kind := cmp.Or(v.DefaultQueueType, v.Metadata.DefaultQueueType, classic)
		if p.wants(&v.Name) && kind != classic && kind != "undefined" {
			p.defaults[v.Name] = kind
			p.notes = append(p.notes, fmt.Sprintf("vhost '%s' has no default queue type here: "+
				"later queues follow the rules of %s only with x-queue-type", v.Name, kind))
		}
	}
}

func (p *planner) leaveOutSecurity(d *definitions) {
	list := func(format string, names []string) {
		if slices.Sort(names); len(names) > 0 {
			p.leaveOut(format, strings.Join(slices.Compact(names), ", "))
		}
	}
	holders := func(permissions []permission) (users []string) {
		for _, one := range permissions {
			if p.wants(&one.VHost) {
				users = append(users, one.User)
			}
		}
		return users
	}
	var users []string
	for _, u := range d.Users {
		users = append(users, u.Name)
	}
	list("users %s: create them with `balsa user create`", users)
	list("permissions of %s: use `balsa acl add`; queues and exchanges are topics there, named VHOST--NAME outside /",
		holders(d.Permissions))
	list("topic permissions of %s: ACLs do not look at routing keys", holders(d.TopicPermissions))
}

// addParameters takes the policies of both kinds, and leaves out all other parameters.
func (p *planner) addParameters(d *definitions) error {
	for _, g := range d.GlobalParameters {
		if !slices.Contains([]string{"cluster_name", "cluster_tags", "internal_cluster_id"}, g.Name) {
			p.leaveOut("global parameter '%s'", g.Name)
		}
	}
	for _, one := range d.Parameters {
		switch {
		case !p.wants(&one.VHost):
		case one.Component != "operator_policy":
			p.leaveOut("%s", describe(one.Component, one.named))
		default:
			inner := policy{named: one.named, operator: true}
			if err := json.Unmarshal(one.Value, &inner); err != nil {
				return fmt.Errorf("%s: %w", &inner, err)
			}
			d.Policies = append(d.Policies, inner)
		}
	}
	for _, one := range d.Policies {
		if !p.wants(&one.VHost) {
			continue
		}
		if err := p.addPolicy(&one); err != nil {
			return err
		}
	}
	if len(p.policies) > 0 {
		p.notes = append(p.notes, "policies do not reach queues and exchanges that are declared later")
	}
	return nil
}

func (p *planner) addExchange(e *declaration) {
	types := []string{routing.Direct, routing.Fanout, routing.Topic, routing.Headers}
	routesAs := e.Type
	if e.Type == routing.Delayed {
		routesAs, _ = amqp.Lookup[string](amqp.Table(e.Arguments), routing.ArgDelayedType)
	}
	switch {
	case e.Name == "" || strings.HasPrefix(e.Name, routing.ReservedPrefix): // brokers have their own
	case !slices.Contains(types, routesAs):
		p.omittedExchanges[e.named] = true
		p.leaveOut("%s with its bindings: it has the type '%s'", describe(exchange, e.named), routesAs)
	default:
		p.entries = append(p.entries, &routing.Exchange{
			Name: routing.Name(e.named), Type: e.Type, Durable: e.Durable, AutoDelete: e.AutoDelete,
			Internal: e.Internal, Arguments: amqp.Table(e.Arguments), Policy: p.policyOf(exchange, e.named),
		})
	}
}

func (p *planner) addQueue(q *declaration) {
	arguments := amqp.Table(q.Arguments)
	kind, _ := amqp.Lookup[string](arguments, routing.ArgQueueType)
	if kind = cmp.Or(kind, q.Type); kind == "" && q.Durable && !q.AutoDelete {
		kind = p.defaults[q.VHost]
	}
	switch kind = cmp.Or(kind, classic); {
	case q.Name == "":
		p.leaveOut("a queue without a name in vhost '%s'", q.VHost)
	case kind != classic && kind != quorum:
		p.omittedQueues[q.named] = true
		p.leaveOut("%s with its bindings: bind a topic instead, with `balsa exchange bind --stream`",
			describe(kind+" queue", q.named))
	default:
		p.entries = append(p.entries, &routing.Queue{
			Name: routing.Name(q.named), Durable: q.Durable, AutoDelete: q.AutoDelete,
			Arguments: arguments.With(routing.ArgQueueType, kind), Policy: p.policyOf(kind, q.named),
		})
	}
}

func (p *planner) addBinding(b *binding) {
	source, target := named{b.VHost, b.Source}, named{b.VHost, b.Destination}
	toExchange := b.DestinationType == exchange
	if strings.HasPrefix(b.Source, routing.ReservedPrefix) {
		if (routing.Topology{}).Exchange(routing.Name(source)) == nil {
			p.leaveOut("%s with its bindings: only RabbitMQ has it", describe(exchange, source))
			return
		}
		if len(p.policyOf(exchange, source)) > 0 {
			p.leaveOut("alternate-exchange of the built-in %s", describe(exchange, source))
		}
	}
	omitted := toExchange && p.omittedExchanges[target] || !toExchange && p.omittedQueues[target]
	if b.Source != "" && !omitted && !p.omittedExchanges[source] {
		p.entries = append(p.entries, &routing.Binding{
			Source: routing.Name(source), Destination: b.Destination, ToExchange: toExchange,
			Key: b.RoutingKey, Arguments: amqp.Table(b.Arguments),
		})
	}
}
