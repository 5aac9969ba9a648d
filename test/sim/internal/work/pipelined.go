package work

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/test/internal/history"
)

// pipelined is a batch of one record.
type pipelined struct {
	call  call
	bytes []byte
}

// produceVersion is the last version that names topics, and whose answers have a plain header.
const produceVersion = 8

// producePipelined is a series of short-lived idempotent producers. Like Java's, each sends its
// first batches without waiting for an answer. franz-go waits for that of the first.
func producePipelined(c *Client) {
	for c.next() && (c.proving || c.sleep(c.Pace)) {
		ctx, cancel := context.WithTimeout(c.Ctx, 20*time.Second)
		c.done(c.sendPipelined(ctx))
		cancel()
	}
}

func (c *Client) sendPipelined(ctx context.Context) error {
	id, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.Kafka())
	if err == nil {
		err = kerr.ErrorForCode(id.ErrorCode)
	}
	if err != nil {
		return err
	}
	_, e := c.newRecord()
	var open []pipelined
	for sequence := range int32(2 + rand.IntN(2)) {
		e.ID, e.Label = c.newID(), ""
		record := batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(e.Key), Value: history.Value(e.ID, 50)}
		producer := &batch.Producer{ID: id.ProducerID, Epoch: id.ProducerEpoch, Sequence: sequence}
		open = append(open, pipelined{c.begin(e), must(batch.BuildRecords([]batch.Record{record}, batch.BuildOptions{Producer: producer}))})
	}
	// A short timeout makes it repeat batches that a leader is still working on.
	timeout := pick(30*time.Millisecond, requestTimeout)
	for pause := time.Millisecond; ; pause, timeout = min(2*pause, time.Second), min(2*timeout, requestTimeout) {
		stored, err := c.sendAll(ctx, timeout, e.Partition, open)
		if open = open[stored:]; len(open) == 0 {
			return nil
		}
		if known, ok := errors.AsType[*kerr.Error](err); ok && !known.Retriable || !timers.Sleep(ctx, pause) {
			return open[0].call.end(err)
		}
	}
}

// sendAll sends each batch in a request of its own, on one connection. It returns how many are
// stored, and the error of the next one.
func (c *Client) sendAll(ctx context.Context, timeout time.Duration, partition int32, batches []pipelined) (stored int, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := c.dialLeader(ctx, partition)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	for i, b := range batches {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks = produceVersion, -1
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: c.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b.bytes}}}}
		if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, int32(i))); err != nil {
			return 0, err
		}
		time.Sleep(rand.N(2 * c.Plan.Settings.Fsync))
	}
	for i, b := range batches {
		offset, err := readProduced(conn)
		if err != nil {
			return i, err
		}
		_ = b.call.stored(partition, offset, nil)
	}
	return len(batches), nil
}

func (c *Client) dialLeader(ctx context.Context, partition int32) (net.Conn, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &c.Topic}}
	resp, err := req.RequestWith(ctx, c.Kafka())
	if err != nil {
		return nil, err
	}
	for _, n := range c.Cluster.Nodes() {
		if partitions := resp.Topics[0].Partitions; int(partition) < len(partitions) && partitions[partition].Leader == n.ID {
			return c.dial.TCP(ctx, n.Kafka)
		}
	}
	return nil, kerr.LeaderNotAvailable
}

func readProduced(conn net.Conn) (offset int64, err error) {
	var header struct{ Size, CorrelationID int32 }
	if err := binary.Read(conn, binary.BigEndian, &header); err != nil {
		return 0, err
	}
	body, resp := make([]byte, header.Size-4), kmsg.ProduceResponse{Version: produceVersion}
	if _, err := io.ReadFull(conn, body); err != nil {
		return 0, err
	}
	if err := resp.ReadFrom(body); err != nil {
		return 0, fmt.Errorf("%s: %w", history.Malformed, err)
	}
	answer := resp.Topics[0].Partitions[0]
	return answer.BaseOffset, kerr.ErrorForCode(answer.ErrorCode)
}
