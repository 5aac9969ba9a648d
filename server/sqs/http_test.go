package sqs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
)

func TestStopAnswersWaitingCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"ReceiveMessageWaitTimeSeconds":"20"}}`)
		c.handler.config.Limits.Waiting = 1
		answered := make(chan map[string]any)
		go func() { answered <- c.do("ReceiveMessage", `{"QueueUrl":"jobs"}`) }()
		<-c.cluster.arrived
		c.refused("RequestThrottled", "ReceiveMessage", `{"QueueUrl":"jobs"}`)
		c.handler.config.Limits.Waiting, c.handler.config.MaxConnections = 100, func() int { return 1 }
		c.refused("RequestThrottled", "ReceiveMessage", `{"QueueUrl":"jobs"}`)
		c.do("ReceiveMessage", `{"QueueUrl":"jobs","WaitTimeSeconds":0}`)
		c.handler.Stop(t.Context())
		if got := <-answered; len(got) != 0 {
			t.Errorf("a stopping node answers %v, want no messages and no error", got)
		}
	})
}

func TestBodiesAreLimited(t *testing.T) {
	c := newClient(t, newCluster())
	post := func(body io.Reader) int {
		w := httptest.NewRecorder()
		c.handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", body))
		return w.Code
	}
	many := io.LimitReader(endless{}, maxBodyBytes+1)
	if code := post(io.MultiReader(many)); code != http.StatusRequestEntityTooLarge { // of unknown length
		t.Errorf("a long request: status %d", code)
	}
	if code := post(strings.NewReader(strings.Repeat("x", maxBodyBytes+1))); code != http.StatusRequestEntityTooLarge {
		t.Errorf("a request that says it is long: status %d", code)
	}
	c.handler.config.Limits.BodyBytes = 10_000
	if code := post(strings.NewReader(strings.Repeat("x", 20_000))); code != http.StatusServiceUnavailable {
		t.Errorf("a request beyond the memory for all: status %d", code)
	}
	if n := c.handler.bytes.Load(); n != 0 {
		t.Errorf("%d bytes count after the last request", n)
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestPeopleAndPages(t *testing.T) {
	c := newClient(t, newCluster())
	ask := func(method, path string, header ...string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, "http://localhost:9324"+path, nil)
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		w := httptest.NewRecorder()
		c.handler.ServeHTTP(w, r)
		return w
	}
	if w := ask(http.MethodGet, "/"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "Amazon SQS") {
		t.Errorf("GET /: %d %s", w.Code, w.Body)
	}
	// The commands in that text work.
	if w := ask(http.MethodGet, "/?Action=CreateQueue&QueueName=jobs"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "/jobs</QueueUrl>") {
		t.Errorf("create: %d %s", w.Code, w.Body)
	}
	if w := ask(http.MethodPost, "/jobs?Action=SendMessage&MessageBody=hello"); w.Code != http.StatusOK {
		t.Errorf("send: %d %s", w.Code, w.Body)
	}
	for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://example.org"}, {"Origin", "null"}} {
		for _, method := range []string{http.MethodGet, http.MethodPost} { // a link or picture, a form
			if w := ask(method, "/?Action=DeleteQueue&QueueUrl=jobs", header...); w.Code != http.StatusForbidden {
				t.Errorf("%s of a page of another site (%v): %d %s", method, header, w.Code, w.Body)
			}
		}
	}
	if c.cluster.queues["jobs"] == nil {
		t.Error("a page of another site has deleted a queue")
	}
	if w := ask(http.MethodPost, "/?Action=ListQueues", "Origin", "http://localhost:9324"); w.Code != http.StatusOK {
		t.Errorf("a page of this site: %d %s", w.Code, w.Body)
	}
}

func TestCallers(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("ListQueues", `{}`)
	if got := fmt.Sprintf("%+v", c.cluster.callers[0]); !strings.Contains(got, "ANONYMOUS") || !strings.Contains(got, "Host:/192.0.2.1") {
		t.Errorf("caller %s", got)
	}
	c.handler.config.Key = func(id string) (Key, bool) { return Key{"secret", acl.User("ada")}, id == "key" }
	if _, failed := c.ask("ListQueues", `{}`); failed == "" || len(c.cluster.callers) != 1 {
		t.Error("a request without a signature is served")
	}
}

func TestErrorsOfTheCluster(t *testing.T) {
	for _, c := range []struct {
		err    error
		want   string
		status int
	}{
		{&queue.NotFoundError{Queue: "q"}, "QueueDoesNotExist", 400},
		{&queue.NotQueueError{Topic: "t", Policy: "delete"}, "QueueDoesNotExist", 400},
		{&queue.GroupError{Queue: "q", Group: "q"}, "UnsupportedOperation", 400},
		{fmt.Errorf("send: %w", kerr.TopicAuthorizationFailed), "AccessDeniedException", 403},
		{kerr.MessageTooLarge, "InvalidParameterValueException", 400},
		{&queue.LeaderError{Topic: "q"}, "ServiceUnavailable", 503}, // SDKs try again
		{fmt.Errorf("create: %w: it is too large", kerr.InvalidConfig), "InvalidParameterValueException", 400},
		{context.DeadlineExceeded, "ServiceUnavailable", 503},
		{errors.New("connection reset"), "ServiceUnavailable", 503},
		{kerr.UnknownServerError, "InternalFailure", 500},
	} {
		if got := refusal(c.err); got.Type != c.want || got.Status != c.status {
			t.Errorf("%v: %+v, want %s", c.err, got, c.want)
		}
	}
}

func TestMoveFailsIfAUniqueQueueKeepsMessagesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		const dead = arnPrefix + "dead"
		c.do("CreateQueue", `{"QueueName":"dead"}`)
		policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"3"}`, dead)
		c.do("CreateQueue", fmt.Sprintf(`{"QueueName":"jobs","Attributes":{"RedrivePolicy":%q}}`, policy))
		c.cluster.redrive = func(context.Context, string, queue.RedriveOptions) error { return nil }
		c.cluster.redriven.Blocked = 2
		source := fmt.Sprintf(`{"SourceArn":%q}`, dead)
		c.do("StartMessageMoveTask", source)
		synctest.Wait()
		got := fmt.Sprint(c.do("ListMessageMoveTasks", source))
		if !strings.Contains(got, "Status:FAILED") || !strings.Contains(got, "2 messages stay: their queue is unique") {
			t.Errorf("the tasks are %s", got)
		}
		c.handler.Stop(t.Context())
	})
}

func TestMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		arn := `"SourceArn":"arn:aws:sqs:us-east-1:000000000000:dead"`
		c.refused("ResourceNotFoundException", "StartMessageMoveTask", `{`+arn+`}`)
		c.do("CreateQueue", `{"QueueName":"dead"}`)
		c.refused("InvalidParameterValueException", "StartMessageMoveTask", `{`+arn+`}`) // of no queue
		c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-1:000000000000:dead\",\"maxReceiveCount\":\"3\"}"}}`)
		list := func() string {
			results, _ := c.do("ListMessageMoveTasks", `{`+arn+`,"MaxResults":10}`)["Results"].([]any)
			var all []string
			for _, r := range results {
				m := r.(map[string]any)
				all = append(all, fmt.Sprint(m["Status"], m["ApproximateNumberOfMessagesMoved"], m["ApproximateNumberOfMessagesToMove"]))
			}
			return strings.Join(all, ", ")
		}
		var options queue.RedriveOptions
		c.cluster.redrive = func(ctx context.Context, _ string, o queue.RedriveOptions) error {
			options = o
			o.Progress(1, 9)
			o.Progress(2, 9)
			<-ctx.Done()
			return ctx.Err()
		}
		handle := c.do("StartMessageMoveTask", `{`+arn+`,"DestinationArn":"arn:aws:sqs:us-east-1:000000000000:jobs","MaxNumberOfMessagesPerSecond":7}`)["TaskHandle"]
		c.refused("UnsupportedOperation", "StartMessageMoveTask", `{`+arn+`}`) // one at a time
		time.Sleep(moveReport + time.Millisecond)
		if got := list(); got != "RUNNING2 9" || options.To != "jobs" || options.Rate != 7 || !options.Own {
			t.Errorf("%s, with %+v", got, options)
		}
		c.do("CancelMessageMoveTask", fmt.Sprintf(`{"TaskHandle":%q}`, handle))
		time.Sleep(2 * moveReport)
		c.refused("ResourceNotFoundException", "CancelMessageMoveTask", fmt.Sprintf(`{"TaskHandle":%q}`, handle))
		c.cluster.redrive = func(context.Context, string, queue.RedriveOptions) error { return nil }
		c.do("StartMessageMoveTask", `{`+arn+`}`)
		synctest.Wait()
		if got := list(); got != "COMPLETED0 0, CANCELLED2 9" {
			t.Errorf("%s", got)
		}
		// A node that dies cannot say that its task has ended.
		x := ParseExtras(c.cluster.queues["dead"].configs[ConfigExtras])
		x.Moves[0].Status = moveRunning
		c.cluster.queues["dead"].configs[ConfigExtras], _ = x.config()
		time.Sleep(moveSilent + time.Second)
		if got := list(); got != "FAILED0 0, CANCELLED2 9" {
			t.Errorf("%s", got)
		}
		c.handler.Stop(t.Context())
	})
}

// A change of one queue that takes long does not hold up other clients for ever.
func TestChangesEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		c.do("CreateQueue", `{"QueueName":"jobs"}`)
		c.handler.changes <- struct{}{}
		c.refused("ServiceUnavailable", "TagQueue", `{"QueueUrl":"jobs","Tags":{"a":"b"}}`)
		<-c.handler.changes
		c.do("TagQueue", `{"QueueUrl":"jobs","Tags":{"a":"b"}}`)
	})
}

// A cluster that does not answer a move task holds up no stop.
func TestStopGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		answers := make(chan struct{})
		c.handler.moves.Go(func() { <-answers })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c.handler.Stop(ctx)
		close(answers)
	})
}

// A move that a client asks for while the node stops has saved its state when the server has stopped.
func TestShutdownWaitsForMoves(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"dead"}`)
	c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-1:0:dead\",\"maxReceiveCount\":3}"}}`)
	ended := false
	c.cluster.redrive = func(ctx context.Context, _ string, _ queue.RedriveOptions) error {
		<-ctx.Done()
		runtime.Gosched() // Shutdown may return before the end, if it does not wait
		ended = true
		return ctx.Err()
	}
	s := NewServer(ServerConfig{
		Handler: c.handler, Sockets: []net.Listener{socket}, Connections: func() (all, perIP int) { return 1, 1 }, Idle: time.Minute,
		Logger: slog.New(slog.DiscardHandler),
	})
	s.Serve(func(err error) { t.Error(err) })
	queues := c.handler.config.Queues
	arrived := make(chan struct{})
	c.handler.config.Queues = func(caller access.Caller) Queues {
		close(arrived)
		<-c.handler.stopping.Done()
		return queues(caller)
	}
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		resp, err := http.Get("http://" + s.Addr() + "/?Action=StartMessageMoveTask&SourceArn=arn:aws:sqs:us-east-1:0:dead")
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = resp.Body.Close() }()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			t.Errorf("status %d: %s", resp.StatusCode, body)
		}
	}()
	<-arrived
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if !ended {
		t.Error("the move goes on after the server has stopped")
	}
	<-answered
}
