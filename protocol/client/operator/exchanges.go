package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

// Topology has the exchanges, bindings and declared queues that a client may see.
type Topology struct {
	routing.Topology

	queues  []string          // sorted; nil if all bound topics are declared queues
	dormant map[string]string // see dormantBindings
	traffic *routing.Traffic  // nil: unknown
}

// Topology reads the topology. The error is routing.ErrUnsupported if the brokers have none.
func (c *Cluster) Topology(ctx context.Context, queues *queue.Queues) (t Topology, err error) {
	if t.Topology, err = routing.Describe(ctx, c.Client.Request); err != nil {
		return t, err
	}
	if t.dormant, err = c.dormantBindings(ctx, ""); err != nil {
		return t, err
	}
	for b := range t.Bindings() {
		if !b.ToExchange && t.Queue(b.Target().Topic()) == nil {
			t.queues, err = queues.Names(ctx)
			slices.Sort(t.queues)
			break
		}
	}
	return t, err
}

// TopologyAround is Topology with at least the entries that describe one exchange.
func (c *Cluster) TopologyAround(ctx context.Context, queues *queue.Queues, n routing.Name) (Topology, error) {
	narrowed := *c
	narrowed.Client = aboutExchange{c.Client, routing.AskedExchange{VHost: n.VHost, Name: n.Name}}
	t, err := narrowed.Topology(ctx, queues)
	if err == nil && t.Topology == (routing.Topology{}) && routing.NeedsHash(n.VHost) {
		return c.Topology(ctx, queues) // only an entry tells the prefix of such a host
	}
	return t, err
}

// aboutExchange adds tagged.Exchange to each DescribeCluster request.
type aboutExchange struct {
	kmsg.Requestor

	exchange routing.AskedExchange
}

// Request implements kmsg.Requestor.
func (a aboutExchange) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if describe, ok := req.(*kmsg.DescribeClusterRequest); ok {
		describe.UnknownTags.Set(tagged.Exchange, wire.Append(nil, &a.exchange))
	}
	return a.Requestor.Request(ctx, req)
}

// WithTraffic adds the counts of the exchanges. They stay unknown unless every node tells them.
func (c *Cluster) WithTraffic(ctx context.Context, t Topology) Topology {
	if traffic, err := routing.DescribeTraffic(ctx, c.Client.Request); err == nil && len(traffic.Silent) == 0 {
		t.traffic = &traffic
	}
	return t
}

// AlterTopology is routing.Do. It names a broker, because franz-go otherwise splits the request, and
// drops the tags when it joins the responses.
func (c *Cluster) AlterTopology(ctx context.Context, ops ...routing.Operation) (routing.Results, error) {
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, onlyBrokers())
	if err != nil {
		return nil, fmt.Errorf("read metadata: %w", err)
	}
	if metadata.ControllerID < 0 {
		return nil, kafkaerr.ErrIsolated
	}
	return routing.Do(ctx, c.Broker(metadata.ControllerID).Request, ops...)
}

// Declaration has the properties that exchanges and declared queues share.
type Declaration struct {
	VHost     string     `json:"vhost"`
	Name      string     `json:"name"`
	Flags     []string   `json:"flags"` // durable, auto-delete, internal, exclusive
	Arguments amqp.Table `json:"arguments"`
	Policy    amqp.Table `json:"policy"`
	// These name the policies from which Policy comes. Both are empty if an import has fixed it.
	PolicyName         string          `json:"policy_name,omitempty"`
	OperatorPolicyName string          `json:"operator_policy_name,omitempty"`
	Ignored            routing.Ignored `json:"ignored,omitzero"`
}

// Notes returns the lines that explain the arguments to people.
func (d Declaration) Notes() (lines []string) {
	if d.PolicyName != "" {
		lines = append(lines, "follows the policy "+d.PolicyName)
	}
	if d.OperatorPolicyName != "" {
		lines = append(lines, "follows the operator policy "+d.OperatorPolicyName)
	}
	if names := d.Ignored.Missed; len(names) > 0 {
		lines = append(lines, "ignored, unlike in RabbitMQ: "+strings.Join(names, ", "))
	}
	if names := d.Ignored.Harmless; len(names) > 0 {
		lines = append(lines, "ignored without harm, as balsa stores and places queues its own way: "+
			strings.Join(names, ", "))
	}
	return lines
}

// Exchange describes an exchange. Its JSON is the output of `balsa exchange describe`.
type Exchange struct {
	Declaration

	Type     string           `json:"type"`
	ACLTopic string           `json:"acl_topic"` // the name by which ACLs refer to it
	Bindings []Binding        `json:"bindings"`  // from this exchange
	Traffic  *ExchangeTraffic `json:"traffic"`   // nil: unknown
}

// ExchangeTraffic counts the messages that clients have published to an exchange. The totals begin
// at each node's start, and the rates cover routing.RatePeriod.
type ExchangeTraffic struct {
	In         float64 `json:"in_per_second"`
	Out        float64 `json:"out_per_second"` // copies for queues
	Published  int64   `json:"published"`
	Unroutable int64   `json:"unroutable"`
	Returned   int64   `json:"returned"` // of Unroutable; the others were dropped
}

func (t Topology) trafficOf(n routing.Name) *ExchangeTraffic {
	if t.traffic == nil {
		return nil
	}
	c := t.traffic.Of(n)
	return &ExchangeTraffic{c.In.Rate(), c.Out.Rate(), c.In.Total, c.Unroutable().Total, c.Returned.Total}
}

// Binding describes a binding.
type Binding struct {
	VHost       string     `json:"-"`
	Source      string     `json:"source"`
	Kind        string     `json:"destination_type"` // queue, stream or exchange
	Destination string     `json:"destination"`
	Topic       string     `json:"topic,omitempty"` // of a queue or stream
	Key         string     `json:"routing_key"`
	Arguments   amqp.Table `json:"arguments"`
	Dormant     string     `json:"dormant,omitempty"` // why it routes nothing
}

// ExchangeNames returns the declared exchanges, and the built-in ones that have bindings or traffic.
func (t Topology) ExchangeNames() (names []routing.Name) {
	for e := range t.Exchanges() {
		names = append(names, e.Name)
	}
	for b := range t.Bindings() {
		names = append(names, b.Source)
	}
	if t.traffic != nil {
		for n := range t.traffic.Exchanges {
			if t.Exchange(n) != nil {
				names = append(names, n)
			}
		}
	}
	slices.SortFunc(names, func(a, b routing.Name) int {
		return cmp.Or(strings.Compare(a.VHost, b.VHost), strings.Compare(a.Name, b.Name))
	})
	return slices.Compact(names)
}

// DescribeExchange returns nil if there is no such exchange.
func (t Topology) DescribeExchange(n routing.Name) *Exchange {
	if !n.Hashed {
		n = t.Name(n.VHost, n.Name)
	}
	e := t.Exchange(n)
	if e == nil {
		return nil
	}
	set := flags(map[string]bool{"durable": e.Durable, "auto-delete": e.AutoDelete, "internal": e.Internal})
	return &Exchange{
		Declaration: Declaration{n.VHost, n.Name, set, e.Arguments, e.Policy, e.Applied.Policy, "", t.Ignored(e)},
		Type:        e.Type, ACLTopic: n.Topic(), Bindings: t.describeBindings(slices.Collect(t.BindingsFrom(n))),
		Traffic: t.trafficOf(n),
	}
}

// BindingsToExchange returns the bindings from other exchanges to an exchange.
func (t Topology) BindingsToExchange(n routing.Name) []Binding {
	if !n.Hashed {
		n = t.Name(n.VHost, n.Name)
	}
	loop := func(b *routing.Binding) bool { return b.Source == n }
	return t.describeBindings(slices.DeleteFunc(slices.Collect(t.Topology.BindingsToExchange(n)), loop))
}

func flags(all map[string]bool) []string {
	set := []string{}
	for name, on := range all {
		if on {
			set = append(set, name)
		}
	}
	slices.Sort(set)
	return set
}

func (t Topology) describeBindings(bindings []*routing.Binding) []Binding {
	all := make([]Binding, len(bindings))
	for i, b := range bindings {
		kind, topic := "stream", b.Target().Topic()
		if _, isQueue := slices.BinarySearch(t.queues, topic); b.ToExchange {
			kind, topic = "exchange", ""
		} else if isQueue || t.Queue(topic) != nil {
			kind = "queue"
		}
		dormant := t.dormant[string(wire.Append(nil, b))]
		all[i] = Binding{b.Source.VHost, b.Source.Name, kind, b.Destination, topic, b.Key, b.Arguments, dormant}
	}
	slices.SortStableFunc(all, func(a, b Binding) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Destination, b.Destination),
			cmp.Compare(a.Key, b.Key))
	})
	return all
}

// QueueRouting is a queue as clients of AMQP know it.
type QueueRouting struct {
	*Declaration // nil: another front end has created the queue

	// DeadLetters names the dead-letter exchange for people; empty: there is none.
	DeadLetters string `json:"-"`
	// ConsumerTimeoutMs is how long a consumer may hold a message; 0: while its channel lives.
	ConsumerTimeoutMs int64      `json:"consumer_timeout_ms"`
	Bindings          []Binding  `json:"bindings"`
	Consumers         []Consumer `json:"consumers"`

	deadLetters, consumerTimeout queueing.Sourced // without values
}

// Consumer describes a consumer of AMQP.
type Consumer struct {
	Node  int32  `json:"node"`
	State string `json:"state"` // active, exclusive, or waiting behind a single active consumer
}

// QueueRouting returns nil if a queue has no declaration, no binding and no consumer of AMQP.
func (c *Cluster) QueueRouting(ctx context.Context, topic string) (*QueueRouting, error) {
	all, err := routing.DescribeQueues(ctx, c.Client.Request, topic)
	if err != nil && !errors.Is(err, routing.ErrUnsupported) {
		return nil, fmt.Errorf("read the bindings of %s: %w", topic, err)
	}
	dormant, err := c.dormantBindings(ctx, topic)
	return Topology{Topology: all, queues: []string{topic}, dormant: dormant}.describeQueue(topic), err
}

func (t Topology) describeQueue(topic string) *QueueRouting {
	r := &QueueRouting{Bindings: t.describeBindings(slices.Collect(t.BindingsTo(topic))), Consumers: []Consumer{}}
	for c := range t.ConsumersOf(topic) {
		state := "waiting"
		if c.Exclusive {
			state = "exclusive"
		} else if t.Active(c) {
			state = "active"
		}
		r.Consumers = append(r.Consumers, Consumer{c.ID.Process.Node, state})
	}
	q := t.Queue(topic)
	if q != nil {
		set := flags(map[string]bool{"durable": q.Durable, "auto-delete": q.AutoDelete, "exclusive": q.IsExclusive()})
		r.Declaration = &Declaration{
			q.Name.VHost, q.Name.Name, set, q.Arguments, q.Policy,
			q.Applied.Policy, q.Applied.OperatorPolicy, t.Ignored(q),
		}
		r.ConsumerTimeoutMs = q.ConsumerTimeout().Milliseconds()
		r.deadLetters = t.SourceOf(q, routing.ArgDeadLetterExchange)
		r.consumerTimeout = t.SourceOf(q, routing.ArgConsumerTimeout)
	} else if len(r.Bindings)+len(r.Consumers) == 0 {
		return nil
	}
	if exchange, key, ok := q.DeadLetterExchange(); ok {
		if r.DeadLetters = "exchange " + exchange.Name; exchange.Name == "" {
			r.DeadLetters = "the default exchange"
		}
		if key != nil {
			r.DeadLetters += " with the key " + *key
		}
	}
	return r
}

// ownSetting returns a setting of the queue's own group, or nil.
func ownSetting(setup *queue.Setup, name string) *queue.Setting {
	for _, g := range setup.Groups {
		for i, s := range g.Settings {
			if g.Name == setup.Name && s.Name == name {
				return &g.Settings[i]
			}
		}
	}
	return nil
}

// Amend shows the dead-letter exchange in the settings of the queue's own group, which would
// otherwise say that it has no dead letters. r may be nil.
func (r *QueueRouting) Amend(setup *queue.Setup) {
	s := ownSetting(setup, "dead-letters")
	if r != nil && r.DeadLetters != "" && s != nil && s.Value == "none" { // a topic comes first
		*s = queue.Setting{Name: s.Name, Value: r.DeadLetters, Config: s.Config}
		s.Source, s.Policy = r.deadLetters.Source, r.deadLetters.Policy
	}
}

// AmendVisibility tells people how long a consumer of AMQP holds a message, for which the visibility
// does not count. r may be nil.
func (r *QueueRouting) AmendVisibility(setup *queue.Setup) {
	s := ownSetting(setup, "visibility")
	if r == nil || s == nil || r.Declaration == nil && len(r.Consumers) == 0 {
		return
	}
	held := "unlimited"
	if r.ConsumerTimeoutMs > 0 {
		held = human.Words(time.Duration(r.ConsumerTimeoutMs) * time.Millisecond)
	}
	if r.Declaration == nil {
		s.Help += "; for AMQP " + held
		return
	}
	s.Help = "Consumer timeout of AMQP; other clients get " + s.Value
	s.Value, s.Default = held, s.Default && r.ConsumerTimeoutMs == 0
	if r.ConsumerTimeoutMs > 0 {
		s.Source, s.Policy = r.consumerTimeout.Source, r.consumerTimeout.Policy
	}
}

// Arguments writes a table as `balsa exchange` takes it: NAME=VALUE, with each value in JSON.
func Arguments(t amqp.Table) string {
	var pairs []string
	for _, f := range t.Sorted() {
		array := amqp.Text([]any{f.Value}) // a string by itself would get no quotes
		pairs = append(pairs, f.Name+"="+string(array[1:len(array)-1]))
	}
	return strings.Join(pairs, " ")
}
