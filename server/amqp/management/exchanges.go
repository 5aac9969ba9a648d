package management

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/routing"
	"balsa/server/amqp"
)

// builtIn has the exchanges of every virtual host.
var builtIn = []string{"", "amq.direct", "amq.fanout", "amq.headers", "amq.match", "amq.topic"}

// exchangeName is name for an exchange. In a path, the default exchange is amq.default.
func (r *request) exchangeName(variable string) routing.Name {
	name := r.name(variable)
	if name.Name == "amq.default" {
		name.Name = ""
	}
	return name
}

// visibleVHosts returns the virtual host that the route names. Otherwise it returns the default one, and
// those in which the user sees something. All others exist too.
func (r *request) visibleVHosts(queues []*queue) []string {
	if vhost, named := r.path["vhost"]; named {
		return []string{vhost}
	}
	used := map[string]bool{routing.DefaultVHost: true}
	for _, q := range queues {
		used[q.VHost] = true
	}
	for e := range r.state.Exchanges() {
		if r.sees(e.Name) {
			used[e.Name.VHost] = true
		}
	}
	return slices.Sorted(maps.Keys(used))
}

func (r *request) visibleExchanges(vhosts []string) []routing.Name {
	var names []routing.Name
	for _, vhost := range vhosts {
		for _, name := range builtIn {
			names = append(names, r.state.Resolve(vhost, name))
		}
	}
	for e := range r.state.Exchanges() {
		names = append(names, e.Name)
	}
	names = slices.DeleteFunc(names, func(n routing.Name) bool { return !r.inVHost(n.VHost) || !r.sees(n) })
	slices.SortFunc(names, compareNames)
	return slices.Compact(names)
}

func (r *request) exchanges() (any, *refusal) {
	traffic := r.Traffic(r.ctx)
	var rows []object
	for _, name := range r.visibleExchanges(r.visibleVHosts(r.visibleQueues())) {
		rows = append(rows, describeExchange(r.state.Exchange(name), traffic))
	}
	return r.list(rows)
}

func (r *request) exchange() (any, *refusal) {
	name := r.exchangeName("exchange")
	if refused := r.require(kmsg.ACLResourceTypeTopic, name.Topic()); refused != nil {
		return nil, refused
	}
	e := r.state.Exchange(name)
	if e == nil {
		return nil, errNotFound
	}
	return r.single(describeExchange(e, r.Traffic(r.ctx)))
}

func describeExchange(e *routing.Exchange, traffic amqp.Traffic) object {
	row := object{
		"name": e.Name.Name, "vhost": e.Name.VHost, "type": e.Type, "durable": e.Durable,
		"auto_delete": e.AutoDelete, "internal": e.Internal, "arguments": e.Arguments,
	}
	if len(traffic.Silent) == 0 {
		stats, counts := object{}, traffic.Of(e.Name)
		addCount(stats, "publish_in", counts.In)
		addCount(stats, "publish_out", counts.Out)
		row["message_stats"] = stats
	}
	return row
}

// bindings lists the bindings between the source and the destination that the route names, if it does.
// As in RabbitMQ, the default exchange has one for each queue.
func (r *request) bindings() (any, *refusal) {
	var all []*routing.Binding
	queues, stored := r.bindingScope()
	for _, name := range queues {
		all = append(all, &routing.Binding{Source: name.Sibling(""), Destination: name.Name, Key: name.Name})
	}
	for b := range stored {
		if r.inVHost(b.Source.VHost) && routing.Visible(b, r.rights) {
			all = append(all, b)
		}
	}
	all = slices.DeleteFunc(all, func(b *routing.Binding) bool { return !r.asksFor(b) })
	slices.SortStableFunc(all, func(a, b *routing.Binding) int {
		return cmp.Or(compareNames(a.Source, b.Source), cmp.Compare(a.Destination, b.Destination))
	})
	rows := make([]object, len(all))
	for i, b := range all {
		rows[i] = object{
			"vhost": b.Source.VHost, "source": b.Source.Name, "destination": b.Destination, "destination_type": "queue",
			"routing_key": b.Key, "arguments": b.Arguments, "properties_key": propertiesKey(b),
		}
		if b.ToExchange {
			rows[i]["destination_type"] = "exchange"
		}
	}
	return r.list(rows)
}

// bindingScope returns the queues and the stored bindings that a route may ask for. Monitors ask for the
// bindings of each queue or exchange, so that must not visit the others.
func (r *request) bindingScope() (queues []routing.Name, stored iter.Seq[*routing.Binding]) {
	if _, named := r.path["queue"]; named {
		topic := r.name("queue").Topic()
		if name, visible := r.visibleName(topic); visible && r.image.Topic(topic) != nil {
			queues = append(queues, name)
		}
		return queues, r.state.BindingsTo(topic)
	}
	if _, named := r.path["exchange"]; named {
		return nil, r.state.BindingsToExchange(r.exchangeName("exchange"))
	}
	if _, named := r.path["source"]; named && r.exchangeName("source").Name != "" {
		return nil, r.state.BindingsFrom(r.exchangeName("source"))
	}
	return r.visibleNames(), r.state.Bindings()
}

func (r *request) asksFor(b *routing.Binding) bool {
	_, bySource := r.path["source"]
	_, toQueue := r.path["queue"]
	_, toExchange := r.path["exchange"]
	return (!bySource || b.Source == r.exchangeName("source")) &&
		(!toQueue || !b.ToExchange && b.Target() == r.name("queue")) &&
		(!toExchange || b.ToExchange && b.Target() == r.exchangeName("exchange"))
}

// propertiesKey tells the bindings between two things apart. Its hash is not RabbitMQ's.
func propertiesKey(b *routing.Binding) string {
	key := strings.ReplaceAll(url.QueryEscape(b.Key), "~", "%7E")
	if len(b.Arguments) == 0 {
		return cmp.Or(key, "~")
	}
	sum := sha256.Sum256(b.Arguments.Sorted().Encode())
	return key + "~" + base64.RawURLEncoding.EncodeToString(sum[:6])
}
