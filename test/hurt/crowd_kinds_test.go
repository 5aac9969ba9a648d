//go:build hurt

package hurt

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	filtered      = "filtered" // the queue of the group with a costly filter
	costlyPattern = `(.*.*.*.*){1000}7`
	largePost     = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 6000000\r\n\r\n"
	// These ids have the same hash, so one coordinator shard has both.
	hostileID, otherID = "costarring", "liquid"
)

// crowds are the kinds of lasting harm. Those whose work goes on in the background come last.
var crowds = []crowd{
	{"small requests whose answers nobody reads", 100, flood(kmsg.NewPtrApiVersionsRequest()), produceTo(topic, 100)},
	{"small requests without answers", 100, flood(unanswered()), produceTo(topic, 100)},
	{"unfinished frames at the peer port", 20, func(ctx context.Context, h *hostile, d *frontEnds, _ int) {
		h.hold(ctx, d.peer, peerFrame(200_000_000), 199_000_000)
	}, produceTo(topic, 100)},
	{"kept connections at the SQS port", connections + 100, func(ctx context.Context, h *hostile, d *frontEnds, _ int) {
		h.hold(ctx, d.sqs, []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), 0)
	}, sendBySQS},
	{"unfinished bodies at the SQS port", 900, func(ctx context.Context, h *hostile, d *frontEnds, _ int) {
		h.hold(ctx, d.sqs, []byte(largePost), 400_000)
	}, sendBySQS},
	{"unfinished bodies that keep coming", 60, uploadAgain, sendSlowlyBySQS},
	{"unfinished bodies at the admin port", 300, func(ctx context.Context, h *hostile, d *frontEnds, member int) {
		h = &hostile{T: h.T, host: byte(member % 3)}
		h.hold(ctx, d.admin, []byte("POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n"), 1)
	}, func(ctx context.Context, d *frontEnds) error {
		return post(ctx, newConnections, "http://"+d.admin+"/livez", "")
	}},
	{"lists of a thousand queues", 50, listQueues, produceTo(topic, 100)},
	{"costly patterns of transactions", 10, listTransactions, commit},
	{"a costly filter", 1, fetchFiltered, produceTo(filtered, 16_000)},
	{"costly expressions of consumers", 10, func(ctx context.Context, h *hostile, d *frontEnds, member int) {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, hostileID, fmt.Sprint(member), 1000
		req.SubscribedTopicRegex, req.Topics = new(fmt.Sprint(costlyPattern, member)), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		h.hold(ctx, d.kafka, frame(req), 0)
	}, commit},
}

// connect returns a connection that ends with ctx, or nil if there is none.
func (h *hostile) connect(ctx context.Context, address string) net.Conn {
	c, err := (&hostile{address: address, host: h.host}).dial()
	if err != nil {
		h.Error(err)
		return nil
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return c
}

// hold sends a beginning and a number of zeros, and keeps the connection until ctx ends.
func (h *hostile) hold(ctx context.Context, address string, beginning []byte, zeros int) {
	c := h.connect(ctx, address)
	if c == nil {
		return
	}
	h.arriving.Add(1)
	sendZeros(c, beginning, zeros)
	h.arriving.Add(-1)
	<-ctx.Done()
}

// sendZeros sends a beginning and a number of zeros. It stops if the node closes the connection.
func sendZeros(c net.Conn, beginning []byte, zeros int) {
	_, err := c.Write(beginning)
	for chunk := make([]byte, min(zeros, 64<<10)); zeros > 0 && err == nil; zeros -= len(chunk) {
		_, err = c.Write(chunk)
	}
}

// uploadAgain sends most of a large request to the SQS port. When the node closes the connection, it
// begins again.
func uploadAgain(ctx context.Context, h *hostile, d *frontEnds, _ int) {
	for ctx.Err() == nil {
		c := h.connect(ctx, d.sqs)
		if c == nil {
			return
		}
		sendZeros(c, []byte(largePost), 5_000_000)
		_, _ = io.Copy(io.Discard, c)
		_ = c.Close()
	}
}

// flood sends a request again and again, and reads nothing.
func flood(req kmsg.Request) func(context.Context, *hostile, *frontEnds, int) {
	many := bytes.Repeat(frame(req), 1000)
	return func(ctx context.Context, h *hostile, d *frontEnds, _ int) {
		c, ok := h.connect(ctx, d.kafka).(*net.TCPConn)
		if !ok {
			return
		}
		_ = c.SetLinger(0) // the requests in the socket end with the connection
		for err := error(nil); err == nil; {
			_, err = c.Write(many)
		}
	}
}

// unanswered returns a request that gets no answer.
func unanswered() kmsg.Request {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks = 9, 0
	return req
}

// peerFrame returns the hello of a node, and the header of a call of size bytes.
func peerFrame(size uint32) []byte {
	const hello, call, anyNode = 1, 8, 0xffffffff
	header := func(b []byte, kind byte, size uint32) []byte {
		return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint32(b, size+9), kind), 1)
	}
	body := binary.BigEndian.AppendUint32([]byte("bal1"), 7)
	body = binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint32(body, anyNode), 1), 1)
	return header(append(header(nil, hello, uint32(len(body))), body...), call, size)
}

func listQueues(ctx context.Context, h *hostile, d *frontEnds, _ int) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		if err := post(ctx, client, "http://"+d.sqs, "Action=ListQueues"); err != nil && ctx.Err() == nil {
			h.Error(err)
			return
		}
	}
}

// listTransactions adds a long transactional id, and lists the transactions by a costly pattern.
func listTransactions(ctx context.Context, h *hostile, d *frontEnds, member int) {
	add := kmsg.NewPtrInitProducerIDRequest()
	add.Version, add.TransactionTimeoutMillis = 4, 60_000
	add.TransactionalID = new(fmt.Sprint(strings.Repeat("t", 200), member))
	list := kmsg.NewPtrListTransactionsRequest()
	list.Version, list.TransactionalIDPattern = 2, new(costlyPattern)
	h.hold(ctx, d.kafka, slices.Concat(frame(add), frame(list)), 0)
}

// fetchFiltered is a worker of a group with 120 patterns. It is ready when it has received a record.
func fetchFiltered(ctx context.Context, h *hostile, d *frontEnds, _ int) {
	h.arriving.Add(1)
	var patterns []string
	for _, end := range []string{"b", "b.#"} {
		patterns = append(patterns, slices.Repeat([]string{`{"pattern":"#.` + strings.Repeat("a.", 120) + end + `"}`}, 60)...)
	}
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: filtered,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.filter." + filtered, Value: new(`{"h":[` + strings.Join(patterns, ",") + `]}`)},
		},
	}}
	resp, err := alter.RequestWith(ctx, d.client)
	if err != nil || resp.Resources[0].ErrorCode != 0 {
		h.Errorf("set the filter: %+v, %v", resp, err)
		return
	}
	worker, err := kgo.NewClient(kgo.SeedBrokers(d.kafka), kgo.ShareGroup(filtered), kgo.ConsumeTopics(filtered))
	if err != nil {
		h.Error(err)
		return
	}
	defer worker.Close()
	wanted := []kgo.RecordHeader{{Key: "h", Value: []byte(strings.Repeat("a.", 120) + "b")}}
	for ready := false; !ready && ctx.Err() == nil; {
		d.client.ProduceSync(ctx, &kgo.Record{Topic: filtered, Headers: wanted})
		soon, cancel := context.WithTimeout(ctx, rampTime)
		ready = worker.PollFetches(soon).NumRecords() > 0
		cancel()
	}
	h.arriving.Add(-1)
	for ctx.Err() == nil {
		worker.PollFetches(ctx)
	}
}

// produceTo returns a probe that produces a record with a header of size bytes.
func produceTo(name string, size int) func(context.Context, *frontEnds) error {
	header := []kgo.RecordHeader{{Key: "h", Value: bytes.Repeat([]byte("a."), size/2)}}
	return func(ctx context.Context, d *frontEnds) error {
		return d.client.ProduceSync(ctx, &kgo.Record{Topic: name, Headers: header}).FirstErr()
	}
}

func commit(ctx context.Context, d *frontEnds) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = otherID, -1
	req.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, TopicID: d.topicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}},
	}
	resp, err := req.RequestWith(ctx, d.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// newConnections opens a connection for each request.
var newConnections = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}

func sendBySQS(ctx context.Context, d *frontEnds) error {
	return post(ctx, newConnections, "http://"+d.sqs+"/"+topic, "Action=SendMessage&MessageBody="+strings.Repeat("x", 500_000))
}

// sendSlowlyBySQS pauses in the middle of a message, as a client on a slow line does.
func sendSlowlyBySQS(ctx context.Context, d *frontEnds) error {
	form := io.MultiReader(strings.NewReader("Action=SendMessage&MessageBody="+strings.Repeat("x", 100_000)),
		pause(300*time.Millisecond), strings.NewReader("x"))
	return postFrom(ctx, newConnections, "http://"+d.sqs+"/"+topic, form)
}

// pause is a reader that ends after a time, without any bytes.
type pause time.Duration

func (p pause) Read([]byte) (int, error) {
	time.Sleep(time.Duration(p))
	return 0, io.EOF
}

func post(ctx context.Context, client *http.Client, url, form string) error {
	return postFrom(ctx, client, url, strings.NewReader(form))
}

func postFrom(ctx context.Context, client *http.Client, url string, form io.Reader) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, form)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode == http.StatusOK {
		return err
	}
	return fmt.Errorf("POST %s: %s", url, resp.Status)
}
