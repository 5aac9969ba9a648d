package main

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"balsa/test/queue"
	"balsa/test/queue/sqsclient"
)

// maxEntries is the number of messages in a batch of SQS.
const maxEntries = 10

// sqsClient is a worker for Amazon SQS.
type sqsClient struct {
	config
	journal  *queue.Journal
	client   *sqsclient.Client
	receipts []receipt // of the last receive
	released []intent  // messages of the last receive that were released
}

type receipt struct {
	handle string
	until  int64 // the end of the visibility timeout
}

func newSQSClient(c config, journal *queue.Journal) *sqsClient {
	return &sqsClient{config: c, journal: journal, client: sqsclient.New(strings.Split(c.sqs, ",")...)}
}

// receive calls ReceiveMessage once. It waits for one second, because the visibility timeout begins
// at an unknown time within the call.
func (s *sqsClient) receive(ctx context.Context) ([]queue.Entry, error) {
	if err := s.reuse(); err != nil {
		return nil, err
	}
	var answer struct {
		Messages []struct {
			MessageId, ReceiptHandle, Body string
			Attributes                     map[string]string
		}
	}
	sent := time.Now()
	err := s.client.Call(ctx, "ReceiveMessage", sqsclient.Fields{
		"QueueUrl": s.topic, "MaxNumberOfMessages": min(s.batch, maxEntries), "WaitTimeSeconds": 1,
		"MessageSystemAttributeNames": []string{"ApproximateReceiveCount"},
	}, &answer)
	if err != nil {
		if ctx.Err() == nil {
			complain("%v", err)
			pause(ctx, 50*time.Millisecond)
		}
		return nil, nil // the next call goes to another node
	}
	arrived := time.Now().UnixNano()
	s.receipts = make([]receipt, len(answer.Messages))
	entries := make([]queue.Entry, len(answer.Messages))
	for i, m := range answer.Messages {
		count, _ := strconv.Atoi(m.Attributes["ApproximateReceiveCount"])
		e := queue.Entry{Event: queue.Got, At: arrived, Count: int32(count), Sent: sent.UnixNano(), Until: sent.Add(s.lock - clockError).UnixNano()}
		if message, err := queue.ParseText(m.Body); err == nil {
			message.ID = m.MessageId
			e.Message, e.Place = &message, message.Place()
		}
		s.receipts[i], entries[i] = receipt{m.ReceiptHandle, e.Until}, e
	}
	return entries, nil
}

// acknowledge deletes messages, or changes their visibility timeouts. It repeats a call whose
// answer was lost, and then the first one may have done it.
func (s *sqsClient) acknowledge(intents []intent) ([]queue.Place, error) {
	byEvent := map[queue.Event][]intent{}
	for _, in := range intents {
		byEvent[in.event] = append(byEvent[in.event], in)
	}
	var confirmed []queue.Place
	for event, all := range byEvent {
		for _, in := range s.ackBatch(event, all) {
			confirmed = append(confirmed, in.Place)
			if event == queue.Release {
				s.released = append(s.released, in)
			}
		}
	}
	return confirmed, nil
}

// reuse does what no client should: it uses the receipts of released messages again, when other
// workers may have these messages. To release them again must fail. To delete them must fail in a FIFO
// queue, or else the checker misses them.
func (s *sqsClient) reuse() error {
	released := s.released
	if s.released = nil; len(released) == 0 {
		return nil
	}
	time.Sleep(rand.N(20 * time.Millisecond))
	if s.isFIFO() && rand.IntN(2) == 0 {
		s.ackBatch(queue.Accept, released)
		return nil
	}
	for _, in := range s.ackBatch(queue.Release, released) {
		if err := s.journal.Write(queue.Entry{Event: queue.Reused, At: time.Now().UnixNano(), Place: in.Place}); err != nil {
			return err
		}
	}
	return nil
}

func (s *sqsClient) isFIFO() bool { return strings.HasSuffix(s.topic, ".fifo") }

// ackBatch does the same to all messages, and returns the intents that were confirmed.
func (s *sqsClient) ackBatch(event queue.Event, intents []intent) (confirmed []intent) {
	action, visibility := "ChangeMessageVisibilityBatch", 0
	switch event {
	case queue.Accept:
		action = "DeleteMessageBatch"
	case queue.Renewed:
		visibility = int(s.lock / time.Second)
	}
	entries := make([]sqsclient.Fields, len(intents))
	for i, in := range intents {
		entries[i] = sqsclient.Fields{"Id": strconv.Itoa(i), "ReceiptHandle": s.receipts[in.index].handle}
		if event != queue.Accept {
			entries[i]["VisibilityTimeout"] = visibility
		}
	}
	var answer struct{ Successful []struct{ Id string } }
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	sent := time.Now()
	if err := s.client.Repeat(ctx, action, sqsclient.Fields{"QueueUrl": s.topic, "Entries": entries}, &answer); err != nil {
		complain("%v", err)
		return nil
	}
	for _, done := range answer.Successful {
		i, _ := strconv.Atoi(done.Id)
		r := &s.receipts[intents[i].index]
		if event == queue.Accept && time.Now().UnixNano() > r.until && !s.isFIFO() {
			continue // standard queues answer a late call with success, too, although it may have no effect
		}
		if event == queue.Renewed {
			r.until = sent.Add(s.lock - clockError).UnixNano()
		}
		confirmed = append(confirmed, intents[i])
	}
	return confirmed
}

// leave does nothing: SQS knows no workers.
func (s *sqsClient) leave() error { return nil }
