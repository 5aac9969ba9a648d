//go:build queue

package queue

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/queue/sqsclient"
)

var sqsMessages = flag.Int64("sqs-messages", 250_000, "messages that TestSQS sends at least")

// The queues of TestSQS. Each has a dead-letter queue.
const (
	standardQueue, standardLetters = "standard", "standard-dead"
	fifoQueue, fifoLetters         = "ordered.fifo", "ordered-dead.fifo"
	// receives is the maxReceiveCount of both. It is low because a poison message stops its group.
	receives = 3
)

// TestSQS runs the proof for clients of Amazon SQS: a third of the workers have a FIFO queue, the
// others a standard queue. Here a lock outlives its worker and the node that gave it.
func TestSQS(t *testing.T) {
	if *seeds != "" {
		testenv.Skip(t, "it starts its own nodes")
	}
	lockTime = *lockFlag
	s := &sqsSuite{suite: startSuite(t, harness.Options{Nodes: 3, SQS: true, Flags: []string{"--num-partitions", "3"}})}
	for _, n := range s.Cluster.Nodes {
		s.nodes = append(s.nodes, n.SQS)
	}
	s.client = sqsclient.New(s.nodes...)
	r := NewRecorder(false, routeSQS)
	var limits *keyLimits
	var rules map[string]string
	if withRules() {
		limits = newLimits()
		// The FIFO queue has some of the messages, and these workers take none in advance.
		limits.inFlight, limits.rate = 2, max(1, limits.rate/2)
		rules = limits.configs()
	}
	s.createQueues(standardQueue, standardLetters, rules)
	s.createQueues(fifoQueue, fifoLetters, map[string]string{"FifoQueue": "true"})
	f := s.startWorkers(*workers, r, s.worker)
	p := s.startSenders(r)
	started := time.Now()
	s.workUnderFaults(f, *sqsMessages)
	p.finish()
	t.Logf("%d messages in %v under %v", r.Counts().Written, time.Since(started).Round(time.Second), f.count)
	s.drain(f, s.open)
	f.stop()
	s.readDeadLetters(r, standardQueue, standardLetters)
	s.readDeadLetters(r, fifoQueue, fifoLetters)
	events, fifo := r.Finish(), r.Promise(fifoQueue, receives)
	fifo.Ordered = true
	s.verify(fifo, nil, events[fifoQueue])
	s.verify(r.Promise(standardQueue, receives), limits, events[standardQueue])
	s.verifyFaults(f, Returned, Hanging, Deadly)
}

// sqsSuite is a suite that uses the protocol of SQS.
type sqsSuite struct {
	*suite
	nodes  []string // host:port of each node for clients of SQS
	client *sqsclient.Client
}

// createQueues creates a queue and its dead-letter queue.
func (s *sqsSuite) createQueues(name, letters string, attributes map[string]string) {
	s.Helper()
	create := func(name string, attributes map[string]string) {
		s.Must(s.client.Call(s.Within(timeout), "CreateQueue", sqsclient.Fields{
			"QueueName": name, "Attributes": attributes,
		}, nil))
	}
	create(letters, attributes)
	all := map[string]string{
		"VisibilityTimeout": fmt.Sprint(int(lockTime.Seconds())),
		"RedrivePolicy":     fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:%s","maxReceiveCount":%d}`, letters, receives),
	}
	maps.Copy(all, attributes)
	create(name, all)
}

// worker returns the flags of a worker.
func (s *sqsSuite) worker(slot int) []string {
	queue := standardQueue
	if slot%3 == 0 {
		queue = fifoQueue
	}
	return []string{"-sqs", strings.Join(s.nodes, ","), "-topic", queue}
}

// open returns the number of messages that are not done.
func (s *sqsSuite) open(ctx context.Context) (sum int64, err error) {
	for _, queue := range []string{standardQueue, fifoQueue} {
		n, err := s.openFor(ctx, queue, queue)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// readDeadLetters records the dead letters of a queue.
func (s *sqsSuite) readDeadLetters(recorder *Recorder, queue, letters string) {
	s.Helper()
	s.Must(s.Read(s.Within(timeout), letters, func(r *kgo.Record) {
		l, err := parseDeadLetter(r, queue, queue, func(v []byte) (Message, error) { return ParseText(string(v)) })
		if err != nil {
			s.Errorf("dead letter %s %d/%d: %v", letters, r.Partition, r.Offset, err)
			return
		}
		l.Place = l.Message.Place()
		recorder.DeadLetter(l)
	}))
}
