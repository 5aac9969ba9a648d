package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/test/bench/measure"
)

// measurePolls prints what calls of ReceiveMessage cost that wait at an empty queue, each on a
// connection of its own, and how soon all have a message when messages come.
func measurePolls(ctx context.Context, s *settings, programs *programs) error {
	rows := [][]string{{plainCount(s.polls, "long poll"), "CPU of one core before", "while they wait", "memory per poll", "answered", "all after"}}
	for _, name := range s.peers {
		fmt.Fprintf(os.Stderr, "%s: %d long polls\n", name, s.polls)
		row, err := pollsOf(ctx, s, programs, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		rows = append(rows, append([]string{name}, row...))
	}
	measure.Table(os.Stdout, rows)
	fmt.Printf("\nThen %d clients send a message for each poll, in batches of %d. The time is counted from the first batch.\n", pollSenders, sqsBatch)
	return nil
}

// pollTime is how long a call of ReceiveMessage waits, the most that SQS allows. The polls are
// opened and watched during it.
const pollTime = 20 * time.Second

func pollsOf(ctx context.Context, s *settings, programs *programs, name string) (row []string, err error) {
	p, err := programs.start(ctx, name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	queue, err := createQueue(ctx, p, "polls")
	if err != nil {
		return nil, err
	}
	before, err := watch(ctx, p, 5*time.Second)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*pollTime)
	defer cancel()
	polls, err := openPolls(ctx, p, queue, s.polls)
	if err != nil {
		return nil, err
	}
	if err := measure.Sleep(ctx, 2*time.Second); err != nil { // until all of them wait
		return nil, err
	}
	waiting, err := watch(ctx, p, 5*time.Second)
	if err != nil {
		return nil, err
	}
	begun := time.Now()
	if err := sendMessages(ctx, p, queue, s.polls); err != nil {
		return nil, err
	}
	answered := polls.wait()
	return []string{
		fmt.Sprintf("%.1f %%", before.cpu*100), fmt.Sprintf("%.1f %%", waiting.cpu*100),
		fmt.Sprintf("%.0f KiB", float64(waiting.memory-before.memory)/1024/float64(s.polls)),
		measure.Count(answered), time.Since(begun).Round(time.Millisecond).String(),
	}, nil
}

// polls are calls of ReceiveMessage that wait.
type polls struct {
	waiting sync.WaitGroup
	served  atomic.Int64
}

// openPolls sends n requests, and returns when the last one has left.
func openPolls(ctx context.Context, p *peer, queue string, n int) (*polls, error) {
	all := &polls{}
	for i := range n {
		c, err := dialSQS(ctx, p.sqs[i%len(p.sqs)])
		if err != nil {
			return nil, fmt.Errorf("open poll %d: %w", i+1, err)
		}
		all.waiting.Go(func() {
			defer c.conn.Close()
			answer, err := c.ask("ReceiveMessage", fmt.Sprintf(`{"QueueUrl":%q,"WaitTimeSeconds":%d}`, queue, int(pollTime.Seconds())))
			if err == nil && member(answer, "ReceiptHandle") != "" {
				all.served.Add(1)
			}
		})
	}
	return all, nil
}

// wait returns how many polls got a message, when all have ended.
func (a *polls) wait() int {
	a.waiting.Wait()
	return int(a.served.Load())
}

const (
	sqsBatch    = 10 // messages that SendMessageBatch can send
	pollSenders = 50 // clients that send them
)

// sendMessages sends n messages to a queue.
func sendMessages(ctx context.Context, p *peer, queue string, n int) error {
	errs := make([]error, pollSenders)
	var sending sync.WaitGroup
	for i := range errs {
		sending.Go(func() { errs[i] = sendBatches(ctx, p.sqs[i%len(p.sqs)], queue, i*n/pollSenders, (i+1)*n/pollSenders) })
	}
	sending.Wait()
	return errors.Join(errs...)
}

// sendBatches sends the messages from first to end, which is excluded.
func sendBatches(ctx context.Context, address, queue string, first, end int) error {
	c, err := dialSQS(ctx, address)
	if err != nil {
		return err
	}
	defer c.conn.Close()
	for sent := first; sent < end; sent += sqsBatch {
		var entries []string
		for i := range min(sqsBatch, end-sent) {
			entries = append(entries, fmt.Sprintf(`{"Id":"%d","MessageBody":"%d"}`, i, sent+i))
		}
		if _, err := c.ask("SendMessageBatch", fmt.Sprintf(`{"QueueUrl":%q,"Entries":[%s]}`, queue, strings.Join(entries, ","))); err != nil {
			return err
		}
	}
	return nil
}
