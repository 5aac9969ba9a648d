package server

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/amqp"
	"balsa/internal/client/operator"
	"balsa/internal/tagged"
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
			worker.Do(&amqp.QueueDeclare{Queue: fmt.Sprintf("q%02d", declared), Durable: true})
		}
		client := &measuredClient{Requestor: nodes[0].Client(nodes[0].self())}
		if _, err := (&operator.Cluster{Client: client}).QueueRouting(t.Context(), "q00"); err != nil {
			t.Fatal(err)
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
