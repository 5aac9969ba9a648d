package server

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
	"balsa/test/harness/amqpclient"
)

// measuredClient counts the bytes of a client's responses.
type measuredClient struct {
	kmsg.Requestor

	bytes atomic.Int64
}

func (c *measuredClient) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.Requestor.Request(ctx, req)
	if err == nil {
		c.bytes.Add(int64(len(resp.AppendTo(nil))))
	}
	return resp, err
}

func TestOneQueueCostsTheSameAmongMany(t *testing.T) {
	nodes, _ := launchNodes(t, configWithManagement)
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	worker, declared := connectAMQP(t, nodes[0]), 0
	cost := func(queues int) int64 {
		for ; declared < queues; declared++ {
			worker.Do(&amqp.QueueDeclare{Queue: fmt.Sprintf("q%02d", declared), Durable: true},
				amqpclient.Bind("amq.direct", fmt.Sprintf("q%02d", declared), "k"))
		}
		worker.Do(amqpclient.Bind("amq.topic", "q00", "k"))
		client := &measuredClient{Requestor: nodes[0].Client(nodes[0].self())}
		ops := &operator.Cluster{Client: client}
		if _, err := ops.QueueRouting(t.Context(), "q00"); err != nil {
			t.Fatal(err)
		}
		exchange := routing.Name{VHost: "/", Name: "amq.topic"}
		around, err := ops.TopologyAround(t.Context(), nil, exchange)
		if err != nil || len(around.DescribeExchange(exchange).Bindings) != 1 {
			t.Fatalf("the exchange is %v, %v", around.DescribeExchange(exchange), err)
		}
		if groups, err := ops.GroupsAround(t.Context(), "q00"); err != nil || len(groups) != 1 {
			t.Fatalf("the groups are %v, %v", groups, err)
		}
		req := kmsg.NewPtrListGroupsRequest()
		req.UnknownTags.Set(tagged.Readers, []byte("q00"))
		if resp, err := req.RequestWith(t.Context(), client); err != nil || len(resp.Groups) != 1 {
			t.Fatalf("the readers are %v, %v", resp, err)
		}
		api.want("GET queues?page=1&page_size=1&sort_reverse=true&columns=name", 200,
			fmt.Sprintf(`"items":[{"name":"q%02d"}],"page":1,"page_count":%d`, queues-1, queues))
		return client.bytes.Load()
	}
	if few, many := cost(2), cost(20); many > few*3/2 {
		t.Errorf("%d bytes among 2 queues, %d among 20", few, many)
	}
	worker.Do(&amqp.QueueDelete{Queue: "q00"})
	api.want("GET queues?page=1&page_size=1&columns=name", 200, `"items":[{"name":"q01"}]`)
}

func TestOneExchangeIsDescribedAsAmongAll(t *testing.T) {
	nodes, _ := launchNodes(t, configWithManagement)
	connectAMQP(t, nodes[0]).Do(
		&amqp.ExchangeDeclare{Exchange: "a", Type: "topic", Durable: true},
		&amqp.ExchangeDeclare{Exchange: "b", Type: "direct"},
		&amqp.QueueDeclare{Queue: "q", Durable: true},
		amqpclient.Bind("a", "q", "x.#"), amqpclient.Bind("a", "q", "y"), amqpclient.Bind("b", "q", "z"),
		&amqp.ExchangeBind{Bind: amqp.Bind{Source: "b", Destination: "a", Key: "up"}},
		&amqp.ExchangeBind{Bind: amqp.Bind{Source: "a", Destination: "a", Key: "loop"}},
	)
	client := nodes[0].Client(nodes[0].self())
	ops, queues := &operator.Cluster{Client: client}, queue.New(client)
	all, err := ops.Topology(t.Context(), queues)
	if err != nil {
		t.Fatal(err)
	}
	for exchange, incoming := range map[string]int{"a": 1, "b": 0, "": 0, "amq.topic": 0, "missing": 0} {
		n := routing.Name{VHost: "/", Name: exchange}
		one, err := ops.TopologyAround(t.Context(), queues, n)
		got := []any{one.DescribeExchange(n), one.BindingsToExchange(n)}
		want := []any{all.DescribeExchange(n), all.BindingsToExchange(n)}
		if err != nil || !reflect.DeepEqual(got, want) || len(one.BindingsToExchange(n)) != incoming {
			t.Errorf("exchange %q: got %+v, %v, want %+v", exchange, got, err, want)
		}
	}
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	api.want("GET exchanges/%2F/a/bindings/destination?columns=routing_key", 200,
		`[{"routing_key":"loop"},{"routing_key":"up"}]`)
	api.want("GET bindings/%2F/e/b/e/a?columns=routing_key", 200, `[{"routing_key":"up"}]`)
	api.want("GET exchanges/%2F/b/bindings/source?columns=routing_key", 200,
		`[{"routing_key":"up"},{"routing_key":"z"}]`)
	api.want("GET exchanges/%2F/amq.default/bindings/source?columns=routing_key", 200, `[{"routing_key":"q"}]`)
}

// The host _a has a hash in its prefix. A queue that is created as _a--x has none, and the same name in AMQP.
func TestHostWithAHashIsListedAndDescribed(t *testing.T) {
	nodes, _ := launchNodes(t, configWithManagement)
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	client := nodes[0].Client(nodes[0].self())
	ops, queues := &operator.Cluster{Client: client}, queue.New(client)
	worker := amqpclient.Connect(t, amqpclient.Options{Address: nodes[0].AMQPAddr(), VHost: "_a"})
	worker.Do(&amqp.QueueDeclare{Queue: "x", Durable: true},
		&amqp.ExchangeBind{Bind: amqp.Bind{Source: "amq.direct", Destination: "amq.topic"}})
	api.want("GET queues?name=^x$&use_regex=true&page=1", 200, `"filtered_count":1,`)
	if _, err := queues.Create(t.Context(), queue.Spec{Name: "_a--x", Partitions: 1, Replicas: -1}); err != nil {
		t.Fatal(err)
	}
	api.want("GET queues?name=^x$&use_regex=true&page=1", 200, `"filtered_count":2,`)
	worker.Do(&amqp.QueueDelete{Queue: "x"})
	api.want("GET queues?name=^x$&use_regex=true&page=1", 200, `"filtered_count":1,`)

	for exchange, incoming := range map[string]int{"amq.topic": 1, "amq.fanout": 0} {
		n := routing.Name{VHost: "_a", Name: exchange}
		one, err := ops.TopologyAround(t.Context(), queues, n)
		topic := routing.Name{VHost: "_a", Name: exchange, Hashed: true}.Topic()
		if err != nil || len(one.BindingsToExchange(n)) != incoming || one.DescribeExchange(n).ACLTopic != topic {
			t.Errorf("%s is %+v with %v, %v", exchange, one.DescribeExchange(n), one.BindingsToExchange(n), err)
		}
	}
}
