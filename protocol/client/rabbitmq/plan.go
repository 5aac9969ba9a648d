package rabbitmq

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/internal/jsonform"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// Plan has the part of some definitions that balsa can take, and names the rest.
type Plan struct {
	policies       []*routing.Policy  // in policyOrder
	entries        []routing.Entry    // the bindings come last
	hosts          routing.Operations // set or delete default types
	exported       bool               // RabbitMQ has written the file
	leftOut, notes []string
}

// Options say how Read takes a file.
type Options struct {
	// VHost chooses one virtual host of a broker's export, or is the destination for the export of a
	// single one. It may be empty.
	VHost string
	// KeepTemporary also takes transient auto-delete queues. In an export they belong to the clients
	// that were connected, and would fill up for ever.
	KeepTemporary bool
	// IgnoreUsers keeps users and permissions out of Result.LeftOut, for a node that accepts any login.
	IgnoreUsers bool
}

// The types of queues, and the word for exchanges in a binding.
const (
	exchange = "exchange"
	classic  = "classic"
	quorum   = "quorum"
)

type planner struct {
	Plan
	Options

	implied   string // the virtual host of elements that name none
	found     bool   // the file has something in the virtual hosts to import
	defaults  map[string]string
	temporary []named

	omittedExchanges, omittedQueues map[named]bool
}

// Read reads definitions in UTF-8, or in UTF-16 with a byte-order mark.
func Read(input io.Reader, options Options) (*Plan, error) {
	d, err := readDefinitions(input)
	if err != nil {
		return nil, err
	}
	p := planner{
		Plan:    Plan{leftOut: []string{}, notes: []string{}, exported: d.Version != ""},
		Options: options, implied: cmp.Or(options.VHost, d.OriginalVHost, routing.DefaultVHost),
		defaults:         map[string]string{},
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
	if p.VHost != "" && !p.found {
		return nil, fmt.Errorf("they have nothing in vhost '%s'", p.VHost)
	}
	if n := len(p.temporary); n > 0 {
		p.leaveOut("%s of connected clients with their bindings, such as %s: the clients declare them again",
			human.Plural(int64(n), "temporary queue"), describe("queue", p.temporary[0]))
	}
	if strings.HasPrefix(d.Version, "3.") {
		p.noteDeliveryLimit()
	}
	slices.Sort(p.leftOut)
	p.leftOut = slices.Compact(p.leftOut)
	return &p.Plan, nil
}

// wants completes the virtual host of an element, and says whether it is to be imported.
func (p *planner) wants(vhost *string) bool {
	*vhost = cmp.Or(*vhost, p.implied)
	wanted := p.VHost == "" || *vhost == p.VHost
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
		if !p.wants(&v.Name) {
			continue
		}
		kind := cmp.Or(queueType(v.DefaultQueueType), queueType(v.Metadata.DefaultQueueType))
		entry := &routing.QuorumDefault{Name: routing.Name{VHost: v.Name}}
		switch p.defaults[v.Name] = kind; {
		case kind == "", len(v.Name) > amqp.MaxShortString:
		case kind == quorum:
			p.hosts = append(p.hosts, routing.Operation{Verb: routing.Declare, Entry: entry})
		case kind == classic:
			p.hosts = append(p.hosts, routing.Operation{Verb: routing.Delete, Entry: entry})
		default:
			p.leaveOut("the default queue type %s of vhost '%s': later queues need x-queue-type", kind, v.Name)
		}
	}
}

func (p *planner) leaveOutSecurity(d *definitions) {
	if p.IgnoreUsers {
		return
	}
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
			if err := json.Unmarshal(one.Value, &inner, jsonform.Lenient); err != nil {
				return fmt.Errorf("%s: %w", describe("operator policy", one.named), err)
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
	slices.SortStableFunc(p.policies, policyOrder)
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
			Name: e.name(), Type: e.Type, Durable: e.durable(), AutoDelete: e.AutoDelete,
			Internal: e.Internal, Arguments: amqp.Table(e.Arguments),
		})
	}
}

// queueType returns the short name of a type, or "" for none.
func queueType(name string) string {
	if name == "undefined" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimPrefix(name, "rabbit_"), "_queue")
}

// noteDeliveryLimit names the quorum queues that had no limit in RabbitMQ 3, and get that of RabbitMQ 4.
func (p *planner) noteDeliveryLimit() {
	var policies routing.Topology
	for _, policy := range p.policies {
		policies = policies.Apply(routing.Change{Entry: policy})
	}
	var names []routing.Name
	for _, entry := range p.entries {
		entry, _ = (&routing.State{Topology: policies}).WithPolicies(entry)
		if q, _ := entry.(*routing.Queue); q.Quorum() {
			if _, ok := slices.Concat(q.Arguments, q.Policy).Get(routing.ArgDeliveryLimit); !ok {
				names = append(names, q.Name)
			}
		}
	}
	if len(names) > 0 {
		p.notes = append(p.notes, fmt.Sprintf("%s, such as %s, will give a message up after 20 redeliveries, as in "+
			"RabbitMQ 4: a policy with delivery-limit -1 turns that off",
			human.Plural(int64(len(names)), "quorum queue"), names[0].AsQueue()))
	}
}

func (p *planner) addQueue(q *declaration) {
	arguments := amqp.Table(q.Arguments)
	kind, _ := amqp.Lookup[string](arguments, routing.ArgQueueType)
	if kind = cmp.Or(queueType(kind), queueType(q.Type)); kind == "" && q.durable() && !q.AutoDelete {
		kind = p.defaults[q.VHost]
	}
	switch kind = cmp.Or(kind, classic); {
	case q.Name == "":
		p.leaveOut("a queue without a name in vhost '%s'", q.VHost)
	case q.Exclusive || strings.HasPrefix(q.Name, routing.ReservedPrefix),
		q.AutoDelete && !q.durable() && !p.KeepTemporary:
		p.omittedQueues[q.named], p.temporary = true, append(p.temporary, q.named)
	case kind != classic && kind != quorum && kind != "stream":
		p.omittedQueues[q.named] = true
		p.leaveOut("%s with its bindings: it has the type '%s'", describe("queue", q.named), kind)
	default:
		p.entries = append(p.entries, &routing.Queue{
			Name: q.name(), Durable: q.durable(), AutoDelete: q.AutoDelete,
			Arguments: arguments.With(routing.ArgQueueType, kind),
		})
	}
}

func (p *planner) addBinding(b *binding) {
	source, target := named{b.VHost, b.Source}, named{b.VHost, b.Destination}
	toExchange := b.DestinationType == exchange
	builtIn := (routing.Topology{}).Exchange(source.name()) != nil
	if strings.HasPrefix(b.Source, routing.ReservedPrefix) && !builtIn {
		p.leaveOut("%s with its bindings: only RabbitMQ has it", describe(exchange, source))
		return
	}
	omitted := toExchange && p.omittedExchanges[target] || !toExchange && p.omittedQueues[target]
	if b.Source != "" && !omitted && !p.omittedExchanges[source] {
		p.entries = append(p.entries, &routing.Binding{
			Source: source.name(), Destination: b.Destination, ToExchange: toExchange,
			Key: b.RoutingKey, Arguments: amqp.Table(b.Arguments),
		})
	}
}
