package server

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/test/harness/amqpclient"
)

// postForm sends a form to the console, and expects a status and some texts.
func postForm(t *testing.T, web http.Handler, path string, form url.Values, status int, texts ...string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodPost, "http://localhost"+path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	web.ServeHTTP(w, r.WithContext(atLocalhost(r.Context())))
	for _, text := range texts {
		if w.Code != status || !strings.Contains(html.UnescapeString(w.Body.String()), text) {
			t.Errorf("POST %s: %d, want %d and %q in %.3000s", path, w.Code, status, text, w.Body)
		}
	}
}

func TestConsolePublishesAsAMQPDoes(t *testing.T) {
	s, _ := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) {
		c.AMQPListen, c.AdminListen = "127.0.0.1:0", config.NoAddress
	})
	n := connectAMQP(t, s)
	web, err := s.console()
	n.must(err)
	full := amqp.Table{}.With("x-max-length", int32(1)).With("x-overflow", "reject-publish")
	five := amqp.Table{}.With("n", int8(5))
	n.Do(&amqp.ExchangeDeclare{Exchange: "inner", Type: routing.Headers, Internal: true},
		&amqp.ExchangeBind{Bind: amqp.Bind{Source: "amq.topic", Destination: "inner", Key: "a.*"}},
		&amqp.QueueDeclare{Queue: "to:do"}, &amqp.QueueDeclare{Queue: "short", Arguments: full},
		&amqp.QueueBind{Bind: amqp.Bind{Source: "inner", Destination: "to:do", Arguments: five}},
		&amqp.BasicConsume{Queue: "to:do"})

	const topic, direct = "/exchanges/publish?name=amq.topic", "/exchanges/publish?name="
	postForm(t, web, topic, url.Values{
		"key": {"a.b"}, "body": {"hex:00ff"}, "headers": {"n=5\r\ns=\"5\""}, "properties": {"content_type=a/b"},
	}, http.StatusOK, "routed to 1 queue", ">to:do<")
	typed, err := n.Delivery()
	n.must(err)
	n.must(n.Publish(amqpclient.Message{
		Exchange: "amq.topic", Key: "a.b", Body: "\x00\xff", Headers: amqp.Table{}.With("n", int64(5)).With("s", "5"),
		Properties: map[amqp.Property]string{amqp.ContentType: "a/b"},
	}))
	usual, err := n.Delivery()
	n.must(err)
	typed.Method.(*amqp.BasicDeliver).Tag++
	if !reflect.DeepEqual(typed, usual) {
		t.Errorf("the console's message arrives as %+v, and a client's as %+v", typed, usual)
	}

	postForm(t, web, topic, url.Values{"key": {"a.b"}, "headers": {`n="5"`}}, http.StatusOK, "was unroutable")
	postForm(t, web, direct, url.Values{"key": {"nobody"}}, http.StatusOK, "was unroutable")
	if counts := s.frontEnds.amqp.Stats(); counts.Published != 4 || counts.Unroutable != 2 {
		t.Errorf("the node has counted %+v", counts)
	}
	postForm(t, web, direct, url.Values{"key": {"short"}}, http.StatusOK, "routed to 1 queue<")
	postForm(t, web, direct, url.Values{"key": {"short"}}, http.StatusOK, "1 did not confirm", "The queue is full")
	postForm(t, web, "/exchanges/publish?name=inner", nil, http.StatusForbidden, "internal exchange")
	postForm(t, web, topic, url.Values{"key": {strings.Repeat("k", 255)}}, http.StatusOK, "was unroutable")
	for field, test := range map[string][2]string{
		"key":        {strings.Repeat("k", 256), "at most 255 bytes"},
		"headers":    {"h=" + strings.Repeat("x", 128<<10), "the limit is 131072"},
		"properties": {"expiration=soon", "Invalid expiration"},
		"body":       {"hex:zz", "body: hex:"},
	} {
		postForm(t, web, topic, url.Values{field: {test[0]}}, http.StatusBadRequest, test[1])
	}
}

func TestPublishOneHasTheRightsOfItsCaller(t *testing.T) {
	d := newFrontEnds(t)
	d.allowPrefix("ann", "ann-")
	as := func(user string) access.Caller { return access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"} }
	exchange := routing.Name{VHost: routing.DefaultVHost, Name: "ann-events"}
	for _, entry := range []routing.Entry{
		&routing.Exchange{Name: exchange, Type: routing.Fanout},
		&routing.Queue{Name: exchange.Sibling("ann-jobs")}, &routing.Binding{Source: exchange, Destination: "ann-jobs"},
		&routing.Queue{Name: exchange.Sibling("secret")}, &routing.Binding{Source: exchange, Destination: "secret"},
	} {
		results, err := routing.Do(t.Context(), d.server.Client(as("root")).Request, routing.Operation{Entry: entry})
		if err != nil || results[0] != nil {
			t.Fatal(results, err)
		}
	}
	publish := func(user string, m routing.Message) ([]routing.Copy, error) {
		return d.server.frontEnds.amqp.PublishOne(t.Context(), as(user), routing.DefaultVHost, m)
	}
	got, err := publish("ann", routing.Message{Exchange: exchange.Name})
	want := []routing.Copy{{Queue: exchange.Sibling("ann-jobs")}, {Queue: exchange.Sibling("secret"), Hidden: true}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
	for user, m := range map[string]routing.Message{"bob": {Exchange: exchange.Name}, "ann": {Key: "secret"}} {
		if got, err := publish(user, m); err == nil || !strings.Contains(err.Error(), "it needs WRITE") {
			t.Errorf("%s publishes %+v: %+v, %v", user, m, got, err)
		}
	}
}
