package sqs

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/server/access"
)

// cluster has queues in memory. Its messages are delivered once, in order.
type cluster struct {
	mu       sync.Mutex
	queues   map[string]*fakeQueue
	groups   map[string]map[string]string // configs
	acked    []string                     // decisions about messages, such as "1 jobs/0"
	redrive  func(ctx context.Context, name string, o queue.RedriveOptions) error
	redriven queue.Redriven // the result of redrive
	arrived  chan struct{}  // gets a value when a Receive begins to wait
	callers  []access.Caller
	expired  bool // the visibility timeout of all messages has ended
}

type fakeQueue struct {
	configs    map[string]string
	subscribed bool
	records    []*kgo.Record
	next       int // the first that was not delivered
}

func newCluster() *cluster {
	return &cluster{queues: map[string]*fakeQueue{}, groups: map[string]map[string]string{}, arrived: make(chan struct{}, 100)}
}

func (c *cluster) find(name string) (*fakeQueue, error) {
	if q := c.queues[name]; q != nil {
		return q, nil
	}
	return nil, &queue.NotFoundError{Queue: name}
}

func (c *cluster) Exists(ctx context.Context, name string) error {
	_, _, _, err := c.length(ctx, access.Caller{}, name)
	return err
}

func (c *cluster) length(_ context.Context, _ access.Caller, name string) (ready, inFlight, delayed int64, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q, err := c.find(name)
	if err != nil {
		return 0, 0, 0, err
	}
	return int64(len(q.records) - q.next), int64(q.next), 0, nil
}

func (c *cluster) Names(context.Context) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.queues)), nil
}

func (c *cluster) List(ctx context.Context) (all []queue.Info, err error) {
	names, _ := c.Names(ctx)
	for _, name := range names {
		info := queue.Info{Name: name}
		if target := c.groups[name][queue.ConfigDeadLetters]; target != "" {
			info.DeadLetters = []string{target}
		}
		all = append(all, info)
	}
	return all, nil
}

func (c *cluster) Create(_ context.Context, spec queue.Spec) (queue.Created, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queues[spec.Name] != nil && !spec.IfNotExists {
		return queue.Created{}, kerr.TopicAlreadyExists
	}
	topic, group := queueing.ImpliedConfigs(spec.Name)
	maps.Copy(topic, spec.Configs)
	maps.Copy(group, spec.GroupConfigs)
	if spec.Fair {
		group[keylimit.ConfigFair] = "true"
	}
	if c.queues[spec.Name] == nil {
		c.queues[spec.Name] = &fakeQueue{configs: topic}
	}
	if !spec.OnlyFinish || c.groups[spec.Name] == nil {
		c.groups[spec.Name] = group
	}
	c.queues[spec.Name].subscribed = true
	return queue.Created{}, nil
}

func (c *cluster) Drop(_ context.Context, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, err := c.find(name)
	delete(c.queues, name)
	return err
}

func (c *cluster) Purge(_ context.Context, name string) ([]queue.Stored, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q, err := c.find(name)
	if err == nil {
		q.next = len(q.records)
	}
	return nil, err
}

func (c *cluster) Settings(_ context.Context, name string) (queue.Settings, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q, err := c.find(name)
	if err != nil {
		return queue.Settings{}, err
	}
	return queue.Settings{Topic: maps.Clone(q.configs), Group: maps.Clone(c.groups[name])}, nil
}

func (c *cluster) Configure(_ context.Context, name string, s queue.Settings) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.groups[name] == nil {
		c.groups[name] = map[string]string{}
	}
	maps.Copy(c.groups[name], s.Group)
	if len(s.Topic) == 0 {
		return nil
	}
	q, err := c.find(name)
	if err == nil {
		maps.Copy(q.configs, s.Topic)
	}
	return err
}

func (c *cluster) Describe(_ context.Context, groups ...string) (map[string]queue.States, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	states := map[string]queue.States{}
	for _, name := range groups {
		if q := c.queues[name]; q != nil && q.subscribed {
			states[name] = queue.States{name: {0: {Lag: int64(len(q.records)), InFlight: int64(q.next), Delayed: -1}}}
		}
	}
	return states, nil
}

func (c *cluster) Send(_ context.Context, name string, records ...*kgo.Record) kgo.ProduceResults {
	c.mu.Lock()
	defer c.mu.Unlock()
	results := make(kgo.ProduceResults, len(records))
	q, err := c.find(name)
	for i, r := range records {
		if results[i] = (kgo.ProduceResult{Record: r, Err: err}); err != nil {
			continue
		}
		first := slices.IndexFunc(q.records, func(old *kgo.Record) bool { return repeats(r, old) })
		if r.Topic, r.Offset = name, int64(first); first < 0 {
			r.Offset = int64(len(q.records))
			q.records = append(q.records, r)
		}
	}
	return results
}

// repeats says whether two records have the same deduplication id.
func repeats(a, b *kgo.Record) bool {
	id := func(r *kgo.Record) string {
		for _, h := range r.Headers {
			if h.Key == queue.DeduplicationID("").Key {
				return string(h.Value)
			}
		}
		return ""
	}
	return id(a) != "" && id(a) == id(b)
}

func (c *cluster) Receive(ctx context.Context, name string, o queue.ReceiveOptions) ([]queue.Message, error) {
	c.mu.Lock()
	q, err := c.find(name)
	var messages []queue.Message
	for err == nil && q.next < len(q.records) && len(messages) < o.Max {
		r := q.records[q.next]
		q.next++
		messages = append(messages, queue.Message{
			Record: r, Deliveries: 1,
			Receipt: queue.Receipt{
				Topic: name, Group: name, Offset: r.Offset, Member: queueing.DetachedPrefix + "m",
			},
		})
	}
	c.mu.Unlock()
	if err != nil || len(messages) > 0 || o.Wait == 0 {
		return messages, err
	}
	c.arrived <- struct{}{}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (c *cluster) Settle(_ context.Context, kind queue.Kind, span time.Duration, receipts ...queue.Receipt) map[queue.Receipt]error {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := map[queue.Receipt]error{}
	for _, r := range receipts {
		what := fmt.Sprintf("%d %s/%d", kind, r.Topic, r.Offset)
		if span > 0 {
			what += " " + span.String()
		}
		deleted := slices.ContainsFunc(c.acked, func(s string) bool {
			return strings.HasPrefix(s, fmt.Sprintf("1 %s/%d", r.Topic, r.Offset))
		})
		if c.expired || deleted && kind != queue.Accept {
			errs[r] = queue.ErrNotHeld
		}
		c.acked = append(c.acked, what)
	}
	return errs
}

func (c *cluster) Redrive(ctx context.Context, name string, o queue.RedriveOptions) (queue.Redriven, error) {
	return c.redriven, c.redrive(ctx, name, o)
}

// client sends requests to a Handler.
type client struct {
	*testing.T

	cluster *cluster
	handler *Handler
	header  http.Header
}

func newClient(t *testing.T, cluster *cluster) *client {
	return &client{T: t, cluster: cluster, header: http.Header{}, handler: New(Config{
		Queues: func(caller access.Caller) Queues { cluster.callers = append(cluster.callers, caller); return cluster },
		Topic: func(_ context.Context, name string) (Topic, bool) {
			cluster.mu.Lock()
			defer cluster.mu.Unlock()
			q, err := cluster.find(name)
			if err != nil {
				return Topic{}, false
			}
			return Topic{ID: [16]byte{1}, Extras: ParseExtras(q.configs[ConfigExtras]), Content: q.configs[queue.ConfigDeduplication] == queue.DeduplicateContent}, true
		},
		Length: cluster.length,
		Limits: DefaultLimits(), Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	})}
}

// ask returns the response to an action in JSON, and the class of its error.
func (c *client) ask(action, body string) (response map[string]any, failed string) {
	c.Helper()
	r := httptest.NewRequest(http.MethodPost, "http://queues.example:9324/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	maps.Copy(r.Header, c.header)
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, r)
	text, _ := io.ReadAll(w.Body)
	if err := json.Unmarshal(text, &response); err != nil {
		c.Fatalf("%s: %d %q: %v", action, w.Code, text, err)
	}
	if w.Code != http.StatusOK {
		_, failed, _ = strings.Cut(response["__type"].(string), "#")
	}
	return response, failed
}

// do is ask for an action that succeeds.
func (c *client) do(action, body string) map[string]any {
	c.Helper()
	response, failed := c.ask(action, body)
	if failed != "" {
		c.Fatalf("%s %s: %v", action, body, response)
	}
	return response
}

// refused checks the class of an error.
func (c *client) refused(want, action, body string) {
	c.Helper()
	if response, failed := c.ask(action, body); failed != want {
		c.Errorf("%s %s: %v, want %s", action, body, response, want)
	}
}
