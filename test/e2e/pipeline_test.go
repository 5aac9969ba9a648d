//go:build e2e

package e2e

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// Java's producer sends five batches to a new topic before the first answer. If a leader that is
// not ready refused the first batch and took the second, the first could never be written, because
// its sequence numbers would be too old.
func TestFirstBatchesToANewTopicStayInOrder(t *testing.T) {
	t.Parallel()
	const topics, inFlight = 40, 5
	c := start(t, 3)
	cl := client(t, c)
	conns := map[int32]net.Conn{}
	for _, n := range c.Nodes {
		nc, err := net.Dial("tcp", n.Address)
		must(t, err)
		defer nc.Close()
		conns[n.ID] = nc
	}
	for i := range topics {
		topic := fmt.Sprint("t", i)
		create := kmsg.NewPtrCreateTopicsRequest()
		rt := kmsg.NewCreateTopicsRequestTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = topic, 1, 3
		create.Topics, create.TimeoutMillis = append(create.Topics, rt), 10_000
		_, err := create.RequestWith(within(t), cl)
		must(t, err)
		nc := conns[leaderFrom(t, conns[int32(1+i%3)], topic)]
		var requests []byte
		for sequence := range int32(inFlight) {
			requests = append(requests, produceFrame(t, topic, int64(1000+i), sequence)...)
		}
		_, err = nc.Write(requests)
		must(t, err)
		for sequence := range inFlight {
			resp := kmsg.NewPtrProduceResponse()
			resp.Version = 8
			readAnswer(t, nc, resp)
			if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
				t.Errorf("topic %s, batch %d: %v", topic, sequence, kerr.ErrorForCode(code))
			}
		}
	}
}

// leaderFrom asks one node until it knows the leader.
func leaderFrom(t *testing.T, nc net.Conn, topic string) int32 {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 8
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &topic
	req.Topics = append(req.Topics, rt)
	for deadline := time.Now().Add(waitTimeout); time.Now().Before(deadline); {
		_, err := nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
		must(t, err)
		resp := kmsg.NewPtrMetadataResponse()
		resp.Version = 8
		readAnswer(t, nc, resp)
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 && resp.Topics[0].Partitions[0].Leader > 0 {
			return resp.Topics[0].Partitions[0].Leader
		}
	}
	t.Fatalf("topic %s has no leader", topic)
	return 0
}

// produceFrame is a request with one batch of an idempotent producer.
func produceFrame(t *testing.T, topic string, producer int64, sequence int32) []byte {
	t.Helper()
	b, err := batch.BuildRecords([]batch.Record{{Value: []byte("v"), Timestamp: time.Now().UnixMilli()}},
		batch.BuildOptions{Producer: &batch.Producer{ID: producer, Sequence: sequence}})
	must(t, err)
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 8, -1, 30_000
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic = topic
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Records = b
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, sequence)
}

// readAnswer reads a response of a version without tagged fields.
func readAnswer(t *testing.T, nc net.Conn, resp kmsg.Response) {
	t.Helper()
	must(t, nc.SetReadDeadline(time.Now().Add(waitTimeout)))
	head := make([]byte, 8) // length, correlation id
	_, err := io.ReadFull(nc, head)
	must(t, err)
	body := make([]byte, binary.BigEndian.Uint32(head)-4)
	_, err = io.ReadFull(nc, body)
	must(t, err)
	must(t, resp.ReadFrom(body))
}
