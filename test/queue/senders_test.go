//go:build queue

package queue

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"

	"balsa/internal/priority"
	"balsa/test/load"
	"balsa/test/queue/sqsclient"
)

const (
	standardSenders = 4
	fifoSenders     = 20 // each has a message group of its own
	maxSent         = 10 // messages in a call; their number is random
	// repeats is the proportion of calls of a FIFO sender that it repeats although they were
	// answered, as a program does that was restarted.
	repeats = 0.05
	// hangingGap spreads some hanging messages over a short run, one of each standard sender. They
	// cause late acknowledgements only if another worker is free when their lock ends.
	hangingGap = 350
)

// senders send messages by SendMessageBatch.
type senders struct {
	recorder *Recorder
	suite    *sqsSuite
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// sender is one of the senders. Its messages have its id as their Producer.
type sender struct {
	*senders
	id     int32
	queue  string
	fifo   bool
	rng    *rand.Rand
	filler []byte
	seq    int64
	last   []Message // of the last call
}

// startSenders starts senders for both queues. Together they send up to -rate messages a second
// until finish.
func (s *sqsSuite) startSenders(r *Recorder) *senders {
	all := &senders{recorder: r, suite: s}
	ctx, stop := context.WithCancel(s.Context())
	all.stop = stop
	s.Cleanup(all.finish)
	for id := range int32(standardSenders + fifoSenders) {
		one := &sender{senders: all, id: id, queue: standardQueue, rng: rand.New(rand.NewPCG(*seed, uint64(id))), filler: make([]byte, 1000)}
		share := 0.75 / standardSenders // of all messages
		if id >= standardSenders {
			one.queue, one.fifo = fifoQueue, true
			share = 0.25 / fifoSenders
		}
		calls := float64(*rate) * share / ((1 + maxSent) / 2.0) // a second
		all.running.Go(func() { load.AtRate(ctx, calls, one.send) })
	}
	return all
}

// routeSQS returns the queue and the message group of a sender's message.
func routeSQS(m Message) (queue, key string) {
	if m.Producer >= standardSenders {
		return fifoQueue, fmt.Sprint(m.Producer)
	}
	return standardQueue, keyOf(m)
}

// finish stops the senders when their calls were answered.
func (s *senders) finish() {
	s.stop()
	s.running.Wait()
}

// send makes one call with the next messages.
func (s *sender) send() {
	messages := make([]Message, 1+s.rng.IntN(maxSent))
	for i := range messages {
		m := Message{Producer: s.id, Seq: s.seq, Kind: kindOf(s.rng.Float64())}
		if !s.fifo && s.seq > 0 && s.seq < int64(kindCount) {
			m.Kind = Kind(s.seq) // at least one of each kind, even if there are few messages
		}
		if !s.fifo && s.seq == hangingGap*int64(1+s.id) {
			m.Kind = Hanging
		}
		if m.Kind == Rejected { // which clients of SQS cannot do
			m.Kind = Returned
		}
		s.seq++
		messages[i] = m
		s.recorder.Sending(m)
	}
	if !s.fifo {
		// A standard queue may store a repeated message twice. So this call is not repeated. If its
		// answer is lost, the messages may be delivered or not.
		if _, err := s.call(messages, s.suite.client.Call); sqsclient.Refused(err) {
			s.suite.Errorf("send %v: %v", messages[0], err)
		}
		return
	}
	s.sendAll(messages)
	if s.rng.Float64() < repeats {
		s.sendAll(s.last)
	}
	s.last = messages
}

// sendAll repeats a call until all its messages are stored.
func (s *sender) sendAll(messages []Message) {
	for len(messages) > 0 {
		left, err := s.call(messages, s.suite.client.Repeat)
		if err != nil {
			s.suite.Errorf("send %v: %v", messages[0], err)
			return
		}
		messages = left
	}
}

// call sends messages and records the stored ones. It returns the others.
func (s *sender) call(
	messages []Message, do func(ctx context.Context, action string, request sqsclient.Fields, answer any) error,
) (left []Message, err error) {
	entries := make([]sqsclient.Fields, len(messages))
	for i, m := range messages {
		entries[i] = sqsclient.Fields{"Id": strconv.Itoa(i), "MessageBody": m.Text(s.filler[:m.Seq%int64(len(s.filler))])}
		if s.fifo {
			entries[i]["MessageGroupId"], entries[i]["MessageDeduplicationId"] = fmt.Sprint(s.id), fmt.Sprintf("%d-%d", s.id, m.Seq)
		} else if withRules() {
			entries[i]["MessageGroupId"] = keyOf(m)
			entries[i]["MessageAttributes"] = sqsclient.Fields{priority.Header: sqsclient.Fields{"DataType": "String", "StringValue": priorityOf(m)}}
		}
	}
	var answer struct {
		Successful []struct{ Id, MessageId string }
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.suite.Context()), timeout)
	defer cancel()
	if err := do(ctx, "SendMessageBatch", sqsclient.Fields{"QueueUrl": s.queue, "Entries": entries}, &answer); err != nil {
		return nil, err
	}
	stored := map[int]bool{}
	for _, e := range answer.Successful {
		i, _ := strconv.Atoi(e.Id)
		m := messages[i]
		m.ID, stored[i] = e.MessageId, true
		s.recorder.Written(m.Place(), m)
	}
	for i, m := range messages {
		if !stored[i] {
			left = append(left, m)
		}
	}
	return left, nil
}
