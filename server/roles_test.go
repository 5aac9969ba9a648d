package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/console"
	"balsa/server/sqs"
)

// roles is a broker with the queue pay, which subscribes to the topic events, and with a user for
// each role of docs/queues-reference.md.
type roles struct {
	*testing.T
	server *Server
}

func startRoles(t *testing.T) roles {
	t.Helper()
	c := config.Default()
	c.Listen, c.DataDir, c.Authorize, c.SuperUsers = "127.0.0.1:0", t.TempDir(), true, []string{"User:root"}
	s := startServer(t, c, slog.DiscardHandler)
	r, ctx := roles{t, s}, t.Context()
	root := r.queues("root")
	_, pay := root.Create(ctx, queue.Spec{Name: "pay"})
	_, events := root.Create(ctx, queue.Spec{Name: "events", NoDeadLetters: true})
	if err := errors.Join(pay, events, root.AddSubscription(ctx, queue.Subscription{Queue: "pay", Topic: "events"}),
		root.Send(ctx, "events", &kgo.Record{Value: []byte("news")}).FirstErr(),
		root.Send(ctx, "pay", &kgo.Record{Value: []byte("card 4711")}).FirstErr()); err != nil {
		t.Fatal(err)
	}
	const topic, group = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup
	r.allow("sender", topic, "pay", kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
	r.allow("worker", topic, "pay", kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs)
	r.allow("worker", group, "pay", kmsg.ACLOperationRead, kmsg.ACLOperationDescribeConfigs)
	r.allow("observer", topic, "pay", kmsg.ACLOperationDescribe)
	r.allow("observer", group, "pay", kmsg.ACLOperationDescribe)
	r.allow("on-call", topic, "*", kmsg.ACLOperationDescribe)
	r.allow("on-call", group, "*", kmsg.ACLOperationDescribe)
	return r
}

func (roles) caller(user string) access.Caller {
	return access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"}
}

func (r roles) queues(user string) *queue.Queues { return queue.New(r.server.Client(r.caller(user))) }

func (r roles) allow(user string, kind kmsg.ACLResourceType, name string, operations ...kmsg.ACLOperation) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, operation := range operations {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	if _, err := req.RequestWith(r.Context(), r.server.Client(r.caller("root"))); err != nil {
		r.Fatal(err)
	}
}

// sqs returns the status and the answer of an action.
func (r roles) sqs(user, action, body string) string {
	handler := sqs.New(sqs.Config{
		Queues: func(access.Caller) sqs.Queues { return queue.NewPool(r.queues(user)) },
		Topic:  r.server.newSQSBridge().Topic,
		Length: func(ctx context.Context, _ access.Caller, name string) (ready, inFlight, delayed int64, _ error) {
			return r.server.newSQSBridge().Length(ctx, r.caller(user), name)
		},
		Limits: sqs.DefaultLimits(), Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	})
	defer handler.Stop(r.Context())
	req := httptest.NewRequestWithContext(r.Context(), http.MethodPost, "/", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, req)
	return fmt.Sprint(w.Code, " ", w.Body)
}

// console returns the status, the redirection and the text of a page. With a form it posts.
func (r roles) console(user, target string, form url.Values) string {
	client := r.server.Client(r.caller(user))
	web, err := console.New(console.Config{Logger: slog.New(slog.DiscardHandler), Now: time.Now, Cluster: func(access.Caller) console.Cluster {
		return console.Cluster{Requestor: client, Queues: queue.New(client), Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) }}
	}})
	if err != nil {
		r.Fatal(err)
	}
	req := httptest.NewRequestWithContext(r.Context(), http.MethodGet, "http://localhost"+target, strings.NewReader(form.Encode()))
	if form != nil {
		req.Method = http.MethodPost
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	w := httptest.NewRecorder()
	web.ServeHTTP(w, req)
	return fmt.Sprint(w.Code, " ", w.Header().Get("Location"), w.Body)
}

// want checks that an answer has a status and a text, and lacks other texts.
func (r roles) want(what, answer string, status int, has string, lacks ...string) {
	r.Helper()
	ok := strings.HasPrefix(answer, fmt.Sprint(status)) && strings.Contains(answer, has)
	for _, text := range lacks {
		ok = ok && !strings.Contains(answer, text)
	}
	if !ok {
		r.Errorf("%s: want %d with %q and without %q, got %s", what, status, has, lacks, answer)
	}
}

// The ACLs of each role suffice for its work through every front end, and for nothing more.
func TestRolesSuffice(t *testing.T) {
	r := startRoles(t)
	r.observerSeesNumbers()
	r.senderLooksUp()
	r.workerGetsOwnMessages()
}

func (r roles) observerSeesNumbers() {
	for user, want := range map[string]string{"observer": "pay 1 -1", "on-call": "pay 2 0", "sender": "pay -1 -1"} {
		stats, err := r.queues(user).Stats(r.Context(), "pay")
		if err != nil || len(stats) != 1 || fmt.Sprint(stats[0].Group, " ", stats[0].Waiting, stats[0].DeadLetters) != want {
			r.Errorf("%s sees %+v, %v; want group, waiting and dead letters %s", user, stats, err, want)
		}
		r.want(user+" lists", r.console(user, "/queues", nil), 200, ">pay<")
		for _, page := range []string{"/queues/pay", "/queues/pay?open=0-0"} {
			r.want(user+" opens "+page, r.console(user, page, nil), 200, "You may not read these messages", "4711")
		}
		r.want(user+" opens dead letters", r.console(user, "/queues/pay/dead", nil), 200, ">Waiting<", "keeps none")
		r.want(user+" downloads", r.console(user, "/topics/pay/raw?open=0-0", nil), 403, "", "4711")
		r.want(user+" purges", r.sqs(user, "PurgeQueue", `{"QueueUrl":"pay"}`), 403, "")
	}
	listed, err := r.queues("observer").List(r.Context())
	if text, _ := json.Marshal(listed); err != nil || len(listed) != 1 || strings.Contains(string(text), "events") || strings.Contains(string(text), "pay.dead") {
		r.Errorf("the observer lists %s, %v", text, err)
	}
	if _, err := r.queues("observer").Settings(r.Context(), "pay"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		r.Errorf("the observer reads configs: %v", err)
	}
}

func (r roles) senderLooksUp() {
	const all = `{"QueueUrl":"pay","AttributeNames":["All"]}`
	for _, user := range []string{"sender", "worker", "observer"} {
		r.want(user+" counts", r.sqs(user, "GetQueueAttributes", all), 200, `"ApproximateNumberOfMessages":"1"`)
		r.want(user+" makes sure", r.sqs(user, "CreateQueue", `{"QueueName":"pay"}`), 200, "/pay")
		r.want(user+" wants another size", r.sqs(user, "CreateQueue", `{"QueueName":"pay","Attributes":{"MaximumMessageSize":"2048"}}`), 400, "QueueNameExists")
		for _, name := range []string{"events", "missing"} {
			r.want(user+" creates "+name, r.sqs(user, "CreateQueue", `{"QueueName":"`+name+`"}`), 403, "")
			r.want(user+" asks for "+name, r.sqs(user, "GetQueueAttributes", `{"QueueUrl":"`+name+`"}`), 403, "")
		}
	}
	r.want("as Celery", r.sqs("sender", "CreateQueue", `{"QueueName":"pay","Attributes":{"VisibilityTimeout":"1800"}}`), 200, "/pay")
	r.want("nothing changed", r.sqs("root", "GetQueueAttributes", all), 200, `"VisibilityTimeout":"30"`)
	r.want("the outline", r.sqs("sender", "GetQueueAttributes", all), 200, "QueueArn", "pay.dead", "VisibilityTimeout")
	r.want("the form", r.console("sender", "/queues/pay/send", url.Values{"value": {"second"}}), 303, "/queues/pay/send?sent=1")
	r.want("after the form", r.console("sender", "/queues/pay/send?sent=1", nil), 200, "The message was sent")
}

func (r roles) workerGetsOwnMessages() {
	if records, err := r.queues("worker").Peek(r.Context(), "pay", "", 10); err != nil || len(records) != 2 {
		r.Errorf("the worker peeks at %d messages, %v", len(records), err)
	}
	r.want("the worker's page", r.console("worker", "/queues/pay", nil), 200, "4711", "news")
	r.want("the worker receives", r.sqs("worker", "ReceiveMessage", `{"QueueUrl":"pay","MaxNumberOfMessages":10,"WaitTimeSeconds":20}`), 200, "4711", "news")
}
