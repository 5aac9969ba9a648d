package console_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/console"
)

// browser looks at the console of a broker in this process.
type browser struct {
	*testing.T
	console *console.Console
	cluster console.Cluster
	cookies []*http.Cookie
}

func start(t *testing.T, change func(*console.Config)) *browser {
	t.Helper()
	return startWith(t, config.Default(), slog.New(slog.DiscardHandler), change)
}

func startWith(t *testing.T, c config.Config, logger *slog.Logger, change func(*console.Config)) *browser {
	t.Helper()
	c.Listen, c.DataDir = "127.0.0.1:0", t.TempDir()
	broker, err := server.New(c, logger)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- broker.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-broker.Ready()
	cluster := func(caller access.Caller) console.Cluster {
		client := broker.Client(caller)
		return console.Cluster{
			Requestor: client, Queues: queue.New(client), Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) },
		}
	}
	settings := console.Config{Cluster: cluster, Logger: logger, Now: time.Now, Node: 1}
	settings.Connections = func() []console.Connection {
		return []console.Connection{{ClientID: "<script>billing</script>", Software: "kgo 1.22"}}
	}
	if change != nil {
		change(&settings)
	}
	web, err := console.New(settings)
	if err != nil {
		t.Fatal(err)
	}
	return &browser{T: t, console: web, cluster: cluster(access.Caller{Principal: acl.Anonymous, Host: "/127.0.0.1"})}
}

// send sends a request as a browser does.
func (b *browser) send(r *http.Request) *httptest.ResponseRecorder {
	b.Helper()
	for _, cookie := range b.cookies {
		r.AddCookie(cookie)
	}
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, r)
	b.cookies = append(b.cookies, w.Result().Cookies()...)
	return w
}

func request(method, target string, form url.Values) *http.Request {
	r := httptest.NewRequest(method, target, strings.NewReader(form.Encode()))
	r.Host, r.RemoteAddr = "localhost:9292", "127.0.0.1:999"
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	return r
}

// get returns a page, which must be there.
func (b *browser) get(target string) string {
	b.Helper()
	w := b.send(request(http.MethodGet, target, nil))
	if w.Code != http.StatusOK {
		b.Fatalf("GET %s: %d %s", target, w.Code, w.Body)
	}
	return w.Body.String()
}

// part returns the part of a page that htmx asks for.
func (b *browser) part(target, id string) string {
	b.Helper()
	r := request(http.MethodGet, target, nil)
	r.Header.Set("HX-Request", "true")
	r.Header.Set("HX-Target", id)
	return b.send(r).Body.String()
}

// post sends a form, and returns the page to which it leads.
func (b *browser) post(target string, form url.Values) string {
	b.Helper()
	w := b.send(request(http.MethodPost, target, form))
	if w.Code != http.StatusSeeOther {
		b.Fatalf("POST %s: %d %s", target, w.Code, w.Body)
	}
	return w.Header().Get("Location")
}

func (b *browser) createTopic(name string, partitions int32, configs ...string) {
	b.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, 1
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, &value
		topic.Configs = append(topic.Configs, c)
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics, create.TimeoutMillis = append(create.Topics, topic), 10_000
	resp, err := create.RequestWith(b.Context(), b.cluster)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err != nil {
		b.Fatal(err)
	}
}

func (b *browser) produce(topic string, records ...*kgo.Record) {
	b.Helper()
	if err := b.cluster.Queues.Send(b.Context(), topic, records...).FirstErr(); err != nil {
		b.Fatal(err)
	}
}

// commit stores the offsets of a group in the first partitions of a topic.
func (b *browser) commit(group, topic string, offsets ...int64) {
	b.Helper()
	commit, of := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopic()
	for i, offset := range offsets {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset = int32(i), offset
		of.Partitions = append(of.Partitions, p)
	}
	of.Topic = topic
	commit.Group, commit.Generation, commit.Topics = group, -1, append(commit.Topics, of)
	if _, err := commit.RequestWith(b.Context(), b.cluster); err != nil {
		b.Fatal(err)
	}
}

// numbered returns records with the numbers from 0 on as values, a millisecond apart.
func numbered(n int) (records []*kgo.Record) {
	begin := time.Now().Add(-time.Hour)
	for i := range n {
		records = append(records, &kgo.Record{Value: fmt.Appendf(nil, "number %d.", i), Timestamp: begin.Add(time.Duration(i) * time.Millisecond)})
	}
	return records
}

var (
	values = regexp.MustCompile(`number (\d+)\.`)
	next   = regexp.MustCompile(`href="([^"]*)"[^>]*rel="next"`)
)

func numbers(page string) (found []string) {
	for _, match := range values.FindAllStringSubmatch(page, -1) {
		found = append(found, match[1])
	}
	return found
}
