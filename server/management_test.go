package server

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/config"
	"balsa/test/harness/amqpclient"
)

func configWithManagement(t *testing.T) config.Config {
	c := configWithAMQP(t)
	c.AMQPManagementListen = "127.0.0.1:0"
	return c
}

// managementClient asks the management API of a node.
type managementClient struct {
	*testing.T

	http *http.Client
	url  string
}

// want sends a request such as "GET queues". The answer must be the JSON text want, or else contain it.
func (c managementClient) want(request string, status int, want string) {
	c.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(c.Context(), method, c.url+"/api/"+path, nil)
	if err != nil {
		c.Fatal(err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		c.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	got := strings.TrimSpace(string(body))
	matches := got == want || !json.Valid([]byte(want)) && strings.Contains(got, want)
	if err != nil || resp.StatusCode != status || !matches {
		c.Errorf("%s: got %d %s, %v\nwant %d %s", request, resp.StatusCode, got, err, status, want)
	}
}

func TestManagementAPI(t *testing.T) {
	nodes, stopLast := launchNodes(t, configWithManagement)
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	worker, owner := connectAMQP(t, nodes[1]), connectAMQP(t, nodes[2])
	worker.Do(&amqp.ExchangeDeclare{Exchange: "shop", Type: "topic", Durable: true})
	for _, name := range []string{"jobs.a", "jobs.b", "a b/c"} {
		worker.Do(&amqp.QueueDeclare{Queue: name, Durable: true}, amqpclient.Bind("shop", name, "o.#"))
	}
	for range 5 {
		wantReplyCode(t, worker.Publish(amqpclient.Message{Exchange: "shop", Key: "o.paid"}), 0)
	}
	worker.Do(&amqp.BasicGet{Queue: "jobs.a"}, &amqp.BasicGet{Queue: "jobs.a"})
	owner.Do(&amqp.QueueDeclare{Queue: "mine", Exclusive: true}, &amqp.BasicConsume{Queue: "mine", Consumer: "me"})
	owner.Do(&amqp.QueueDeclare{Queue: "mine", Passive: true}) // waits until the consumer is stored

	const counts = "columns=messages,messages_ready,messages_unacknowledged"
	api.want("GET queues/%2F/jobs.a?"+counts+",message_stats.publish,message_stats.deliver_get", 200,
		`{"message_stats":{"deliver_get":2,"publish":5},"messages":5,"messages_ready":3,"messages_unacknowledged":2}`)
	api.want("GET queues/%2f/a%20b%2Fc?columns=name,vhost,messages", 200, `{"messages":5,"name":"a b/c","vhost":"/"}`)
	api.want("GET queues/?columns=name&sort=messages_ready&sort_reverse=true", 200,
		`[{"name":"jobs.b"},{"name":"a b/c"},{"name":"jobs.a"},{"name":"mine"}]`)
	api.want("GET queues/%2F?page=2&page_size=1&use_regex=true&pagination=false&name=%5EJOBS&columns=name", 200,
		`{"filtered_count":2,"item_count":1,"items":[{"name":"jobs.b"}],"page":2,"page_count":2,"page_size":1,`+
			`"total_count":4}`)
	api.want("GET queues/%2F?page=1&use_regex=true&name=%5E(?!jobs|mine)&columns=name", 200, `:[{"name":"a b/c"}]`)
	api.want("GET queues/other", 200, `[]`)
	api.want("GET queues/%2F/missing", 404, "Object Not Found")
	api.want("GET exchanges/%2F/shop?columns=type,message_stats.publish_in,message_stats.publish_out", 200,
		`{"message_stats":{"publish_in":5,"publish_out":15},"type":"topic"}`)
	api.want("GET queues/%2F/jobs.a/bindings?columns=source,routing_key", 200,
		`[{"routing_key":"jobs.a","source":""},{"routing_key":"o.#","source":"shop"}]`)
	api.want("GET overview?columns=queue_totals.messages,object_totals", 200,
		`{"object_totals":{"channels":2,"connections":2,"consumers":1,"exchanges":7,"queues":4},`+
			`"queue_totals":{"messages":15}}`)
	api.want("GET vhosts?columns=name,messages", 200, `[{"messages":15,"name":"/"}]`)
	api.want("GET connections?columns=node&sort=node", 200, `[{"node":"balsa@2"},{"node":"balsa@3"}]`)
	api.want("GET consumers?columns=consumer_tag,queue.name", 200, `[{"consumer_tag":"me","queue":{"name":"mine"}}]`)
	api.want("GET queues/%2F/jobs.b?columns=message_stats.publish_details", 200, `"rate":`)
	policy := &routing.Policy{
		Name: routing.Name{VHost: "/", Name: "short"}, Pattern: `^jobs\.b`, ApplyTo: "queues",
		Definition: amqp.Table{}.With("max-length", int64(9)),
	}
	_, err := routing.Do(t.Context(), nodes[0].Client(nodes[0].self()).Request, routing.Operation{Entry: policy})
	if err != nil {
		t.Fatal(err)
	}
	api.want("GET policies/%2F?columns=name,definition", 200, `[{"definition":{"max-length":9},"name":"short"}]`)
	api.want("GET queues/%2F/jobs.b?columns=policy,effective_policy_definition", 200,
		`{"effective_policy_definition":{"max-length":9},"policy":"short"}`)
	altered := queue.Settings{Topic: map[string]string{"queue.max.messages": "20"}}
	if err := queue.New(nodes[0].Client(nodes[0].self())).Configure(t.Context(), "jobs.b", altered); err != nil {
		t.Fatal(err)
	}
	api.want("GET queues/%2F/jobs.b?columns=effective_policy_definition", 200,
		`{"effective_policy_definition":{"max-length":20}}`)
	api.want("GET health/checks/alarms", 200, `{"status":"ok"}`)
	api.want("GET aliveness-test/%2F", 200, `{"status":"ok"}`)
	api.want("GET health/checks/port-listener/1", 503, `"status":"failed"`)
	api.want("DELETE queues/%2F/jobs.a/contents", 405, "balsa queue purge")
	api.want("GET users", 400, "balsa user")
	for _, bad := range []string{"page=0", "page=x", "page=1&page_size=501", "page=1&use_regex=true&name=("} {
		api.want("GET queues?"+bad, 400, "bad_request")
	}

	api.want("GET overview?columns=product_name,rabbitmq_version", 200,
		`{"product_name":"balsa","rabbitmq_version":"4.2.0+balsa"}`)
	api.want("GET nodes/balsa@2/memory", 200, `"total":{"allocated":`)
	api.want("GET federation-links", 200, `[]`)

	worker.createOn("lonely", 3)
	stopLast()
	for nodes[0].leaders.Alive(3) && timers.Sleep(t.Context(), timers.RetryPause) {
	}
	worker.Do(&amqp.QueueDeclare{Queue: "a b/c", Passive: true}) // waits for a leader
	api.want("GET queues/%2F/lonely", 503, "no leader")
	api.want("GET queues/%2F?page=1&use_regex=true&name=.", 503, "no leader")
	api.want("GET queues?columns=name,state,messages", 200, `,{"name":"lonely","state":"down"}`)
	api.want("GET queues?columns=message_stats.ack&page=1&page_size=1", 200, `"items":[{"message_stats":{"ack":0}}]`)
	api.want("GET overview?columns=queue_totals,message_stats.ack,message_stats.publish,object_totals.connections", 200,
		`{"message_stats":{"publish":5},"object_totals":{"connections":1},"queue_totals":{}}`)
	api.want("GET health/checks/alarms", 503, "node 3 does not answer")
	api.want("GET health/checks/local-alarms", 200, `{"status":"ok"}`)
	api.want("GET nodes/balsa@3", 200, `{"name":"balsa@3","running":false,"type":"disc"}`)
}

// createOn creates a queue whose only replica is on one node.
func (n amqpNode) createOn(name string, node int32) {
	n.Helper()
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{node}}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: new("ack")}},
	}}}
	resp, err := req.RequestWith(n.Context(), n.server.Client(n.server.self()))
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		n.Fatalf("create %s: %+v, %v", name, resp, err)
	}
}

func TestManagementAPIFollowsACLs(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	for _, user := range []string{"ann", "root"} {
		d.setPassword(user, "secret")
	}
	o.User, o.Password = "root", "secret"
	amqpclient.Connect(t, o).Do(&amqp.QueueDeclare{Queue: "ann-jobs"}, &amqp.QueueDeclare{Queue: "bob-jobs"},
		&amqp.ExchangeDeclare{Exchange: "bob-news", Type: "fanout"}, amqpclient.Bind("bob-news", "ann-jobs", ""))
	o.VHost = "secret"
	amqpclient.Connect(t, o).Do(&amqp.QueueDeclare{Queue: "plans"})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: o.TLS}}
	defer client.CloseIdleConnections()
	as := func(login string) managementClient {
		return managementClient{t, client, "https://" + login + d.server.frontEnds.management.Addr()}
	}
	as("").want("GET health/checks/alarms", 401, "log in")
	as("ann:wrong@").want("GET queues", 401, "wrong user or password")
	ann := as("ann:secret@")
	ann.want("GET whoami", 200, `{"name":"ann","tags":[]}`)
	ann.want("GET queues?columns=name,messages", 200, `[{"messages":0,"name":"ann-jobs"}]`)
	ann.want("GET bindings?columns=source,destination", 200, `[{"destination":"ann-jobs","source":""}]`)
	ann.want("GET vhosts?columns=name", 200, `[{"name":"/"}]`)
	ann.want("GET exchanges", 200, `[]`)
	ann.want("GET connections", 200, `[]`)
	for _, path := range []string{"queues/%2F/bob-jobs", "queues/%2F/bob-none", "exchanges/%2F/bob-news", "nodes"} {
		ann.want("GET "+path, 403, "it needs")
	}
	as("root:secret@").want("GET queues?columns=name", 200,
		`[{"name":"ann-jobs"},{"name":"bob-jobs"},{"name":"plans"}]`)
}

func TestLengthOfAHiddenGroupStaysHidden(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	d.setPassword("ann", "secret")
	o.User, o.Password = "ann", "secret"
	queues := queue.New(d.server.Client(d.server.self()))
	_, err := queues.Create(t.Context(), queue.Spec{Name: "ann-jobs", Groups: []string{"bob-workers"}, Partitions: 1})
	d.check(err)
	d.check(queues.Send(t.Context(), "ann-jobs", &kgo.Record{}, &kgo.Record{}).FirstErr())
	_, err = queues.Receive(t.Context(), "ann-jobs", queue.ReceiveOptions{Group: "bob-workers", Max: 1})
	d.check(err)
	reply := amqpclient.Connect(t, o).Do(&amqp.QueueDeclare{Queue: "ann-jobs", Passive: true})
	if got := reply.Method.(*amqp.QueueDeclareOK).Messages; got != 2 {
		t.Errorf("a declaration counts %d messages, want the 2 that are stored", got)
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: o.TLS}}
	defer client.CloseIdleConnections()
	ann := managementClient{t, client, "https://ann:secret@" + d.server.frontEnds.management.Addr()}
	ann.want("GET queues/%2F/ann-jobs?columns=messages_ready", 200, `{"messages_ready":2}`)
}
