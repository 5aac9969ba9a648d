//go:build e2e

package rules

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

// delivery has the field names of SQS.
type delivery struct{ Body, ReceiptHandle string }

// worker receives only when it is asked to, so a rule knows which messages are in flight.
type worker interface {
	// receive returns up to limit messages without waiting.
	receive(limit int) []delivery
	settle(outcome queue.Kind, receipts []string)
}

type wayOut struct {
	name  string
	start func(*cell) worker
}

func waysOut() []wayOut {
	return []wayOut{
		{"command", func(c *cell) worker { return commandWorker{c} }},
		{"sqs", func(c *cell) worker { return sqsWorker{c} }},
		{"amqp", func(c *cell) worker { return amqpWorker{c, c.amqp()} }},
		{"kafka", newShareConsumer},
		{"package", func(c *cell) worker { return packageWorker{c} }},
	}
}

type commandWorker struct{ *cell }

func (w commandWorker) receive(limit int) (all []delivery) {
	const noMessage = 4
	out, err := w.command("receive", w.name, "--max", strconv.Itoa(limit), "--wait", "0s", "--format", `%v %r\n`)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == noMessage {
		return nil
	}
	must(w, err)
	for pair := range slices.Chunk(strings.Fields(out), 2) {
		all = append(all, delivery{pair[0], pair[1]})
	}
	return all
}

func (w commandWorker) settle(outcome queue.Kind, receipts []string) {
	args := map[queue.Kind][]string{queue.Accept: {"ack"}, queue.Release: {"nack"}, queue.Reject: {"nack", "--reject"}}
	_, err := w.command(append(args[outcome], receipts...)...)
	must(w, err)
}

type sqsWorker struct{ *cell }

func (w sqsWorker) receive(limit int) []delivery {
	var response struct{ Messages []delivery }
	must(w, w.sqs("ReceiveMessage", fields{"QueueUrl": w.name, "MaxNumberOfMessages": limit}, &response))
	return response.Messages
}

func (w sqsWorker) settle(outcome queue.Kind, receipts []string) {
	for _, receipt := range receipts {
		action, request := "DeleteMessage", fields{"QueueUrl": w.name, "ReceiptHandle": receipt}
		if outcome == queue.Release {
			action, request["VisibilityTimeout"] = "ChangeMessageVisibility", 0
		}
		must(w, w.sqs(action, request, nil))
	}
}

type amqpWorker struct {
	*cell
	conn *amqpclient.Conn
}

func (w amqpWorker) receive(limit int) (all []delivery) {
	for range limit {
		a := w.conn.Do(&amqp.BasicGet{Queue: w.name})
		got, ok := a.Method.(*amqp.BasicGetOK)
		if !ok {
			break
		}
		all = append(all, delivery{a.Body, strconv.FormatUint(got.Tag, 10)})
	}
	return all
}

func (w amqpWorker) settle(outcome queue.Kind, receipts []string) {
	for _, receipt := range receipts {
		tag, err := strconv.ParseUint(receipt, 10, 64)
		must(w, err)
		if outcome == queue.Accept {
			w.conn.Send(1, &amqp.BasicAck{Tag: tag})
		} else {
			w.conn.Send(1, &amqp.BasicReject{Tag: tag, Requeue: outcome == queue.Release})
		}
	}
}

type packageWorker struct{ *cell }

func (w packageWorker) receive(limit int) (all []delivery) {
	messages, err := w.queues.Receive(w.Context(), w.name, queue.ReceiveOptions{Max: limit})
	must(w, err)
	for _, m := range messages {
		all = append(all, delivery{string(m.Value), m.Receipt.String()})
	}
	return all
}

func (w packageWorker) settle(outcome queue.Kind, receipts []string) {
	for _, text := range receipts {
		receipt, err := queue.ParseReceipt(text)
		must(w, err)
		must(w, w.queues.Settle(w.Context(), outcome, 0, receipt)[receipt])
	}
}

// shareConsumer sends the plain requests of KIP-932 in one share session. franz-go's consumer cannot
// serve here: each poll acknowledges the records of the previous one.
type shareConsumer struct {
	*cell
	broker *kgo.Broker
	topic  [16]byte
	epoch  int32
}

const shareMember = "c2hhcmUtY29uc3VtZXItMQ"

func newShareConsumer(c *cell) worker {
	topics, err := c.admin.ListTopics(c.Context(), c.name)
	must(c, err)
	// The session ends with its connection, which is idle while a cell waits for a tick.
	cl := c.kafka(kgo.ConnIdleTimeout(15 * time.Minute))
	return &shareConsumer{cell: c, broker: cl.SeedBrokers()[0], topic: topics[c.name].ID}
}

func (w *shareConsumer) receive(limit int) (all []delivery) {
	const recordLimit = 1 // of share.acquire.mode
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &w.name, new(shareMember), w.epoch
	req.MaxRecords, req.BatchSize, req.ShareAcquireMode = int32(limit), int32(limit), recordLimit
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: w.topic}}
	for p := range w.partitions {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
	}
	w.epoch++
	resp, err := req.RequestWith(w.Context(), w.broker)
	must(w, err)
	must(w, kerr.ErrorForCode(resp.ErrorCode))
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); !kerr.IsRetriable(err) {
				must(w, err)
			}
			raw := &kmsg.FetchResponseTopicPartition{RecordBatches: p.Records}
			got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, raw, kgo.DefaultDecompressor(), nil)
			must(w, got.Err)
			for _, r := range got.Records {
				for _, acquired := range p.AcquiredRecords {
					if acquired.FirstOffset <= r.Offset && r.Offset <= acquired.LastOffset {
						all = append(all, delivery{string(r.Value), fmt.Sprint(p.Partition, r.Offset)})
					}
				}
			}
		}
	}
	return all
}

func (w *shareConsumer) settle(outcome queue.Kind, receipts []string) {
	for _, receipt := range receipts {
		var p kmsg.ShareAcknowledgeRequestTopicPartition
		var offset int64
		_, err := fmt.Sscan(receipt, &p.Partition, &offset)
		must(w, err)
		p.AcknowledgementBatches = []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{int8(outcome)}},
		}
		req := kmsg.NewPtrShareAcknowledgeRequest()
		req.GroupID, req.MemberID, req.ShareSessionEpoch = &w.name, new(shareMember), w.epoch
		req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: w.topic}}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		w.epoch++
		resp, err := req.RequestWith(w.Context(), w.broker)
		must(w, err)
		must(w, kerr.ErrorForCode(resp.ErrorCode))
		must(w, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	}
}
