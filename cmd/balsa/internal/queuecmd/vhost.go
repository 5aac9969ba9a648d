package queuecmd

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// VHostFlag is embedded by the groups of commands that name queues.
type VHostFlag struct {
	VHost string `name:"vhost" host:"" placeholder:"NAME" help:"Virtual host of AMQP; name its queues as its clients do."`
}

// typedKey is the key of a context for the typedNames of its command.
type typedKey struct{}

// typedNames has --vhost, and the names that the user has typed for some topics.
type typedNames struct {
	vhost string
	state routing.State // resolves the names of that host
	names operator.QueueNames
}

func typedIn(ctx context.Context) typedNames {
	typed, _ := ctx.Value(typedKey{}).(typedNames)
	return typed
}

// ResolveNames replaces each value with the tag `queue` by the topic of that queue. So commands know only
// topics. Without --vhost, a name that a topic can have means that topic.
func ResolveNames(ctx context.Context, command *kong.Context) (_ context.Context, err error) {
	typed := typedNames{names: operator.QueueNames{}}
	for _, element := range command.Path {
		if element.Flag != nil && element.Flag.Tag.Has("host") {
			typed.vhost = element.Flag.Target.String()
		}
	}
	if typed.vhost != "" && routing.NeedsHash(typed.vhost) {
		if typed.state, err = readState(ctx, command); err != nil {
			return ctx, err
		}
	}
	resolve := func(value reflect.Value, mayBeNew bool) {
		if value.String() == "" || typed.vhost == "" && (mayBeNew || routing.IsTopicName(value.String())) {
			return
		}
		name := typed.state.Resolve(cmp.Or(typed.vhost, routing.DefaultVHost), value.String())
		typed.names[name.Topic()] = name
		value.SetString(name.Topic())
	}
	resolved := map[*kong.Value]bool{} // a flag may be repeated
	for _, element := range command.Path {
		value := element.Positional
		if element.Flag != nil {
			value = element.Flag.Value
		}
		if value == nil || !value.Tag.Has("queue") || resolved[value] {
			continue
		}
		if resolved[value] = true; value.Target.Kind() == reflect.String {
			resolve(value.Target, value.Tag.Get("queue") == "new")
			continue
		}
		for _, one := range value.Target.Seq2() {
			resolve(one, false)
		}
	}
	return context.WithValue(ctx, typedKey{}, typed), nil
}

// connected is a command that embeds connect.Connection.
type connected interface {
	Dial(context.Context, ...kgo.Opt) (*kgo.Client, error)
	Operator(*kgo.Client) *operator.Cluster
}

var _ connected = (*connect.Connection)(nil)

// readState asks the cluster of a command. Only it knows the prefix of a host that needs a hash.
func readState(ctx context.Context, command *kong.Context) (routing.State, error) {
	c, ok := command.Selected().Target.Addr().Interface().(connected)
	if !ok {
		return routing.State{}, nil
	}
	client, err := c.Dial(ctx)
	if err != nil {
		return routing.State{}, err
	}
	defer client.Close()
	return c.Operator(client).RoutingState(ctx, queue.New(client))
}

// label names a queue in a sentence, as the user has named it.
func (q *queueClient) label(topic string) string { return q.typed.names.Label(topic) }

// ownNames returns the names that AMQP has for some topics.
func (q *queueClient) ownNames(ctx context.Context, topics ...string) operator.QueueNames {
	return (&operator.Cluster{Client: q.kafka}).QueueNames(ctx, topics...)
}

// outsideVHost says whether --vhost leaves a topic out of a list.
func (q *queueClient) outsideVHost(names operator.QueueNames, topic string) bool {
	vhost := q.typed.vhost
	if own, declared := names[topic]; vhost == "" || declared {
		return vhost != "" && own.VHost != vhost
	}
	if vhost == routing.DefaultVHost {
		return routing.IsDerived(topic)
	}
	return !strings.HasPrefix(topic, q.typed.state.Resolve(vhost, "").TopicPrefix())
}

// ownName is embedded by the JSON of a queue. It is empty if AMQP has no other name for the topic.
type ownName struct {
	VHost    string `json:"vhost,omitempty"`
	AMQPName string `json:"amqp_name,omitempty"`
}

func ownNameOf(names operator.QueueNames, topic string) ownName {
	return ownName{names[topic].VHost, names[topic].Name}
}

// nameCells returns the cells that name a queue in a table. A table without such names has no vhost.
func nameCells(names operator.QueueNames, topic string) []any {
	if len(names) == 0 {
		return []any{topic}
	}
	return []any{names.Of(topic).Name, names.Of(topic).VHost}
}
