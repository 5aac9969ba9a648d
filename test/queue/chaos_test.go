//go:build queue

package queue

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
)

var (
	workers     = flag.Int("workers", 50, "worker processes")
	kills       = flag.Int("kills", 50, "nodes to kill")
	messages    = flag.Int64("messages", 100_000, "messages to write at least; the producers go on until all faults have happened")
	rate        = flag.Int("rate", 1000, "messages a second")
	partitions  = flag.Int("partitions", 6, "of the queue")
	limit       = flag.Int("limit", 5, "share.delivery.count.limit")
	lockFlag    = flag.Duration("lock", 4*time.Second, "share.record.lock.duration.ms; less than the 5.5 s after which franz-go gives a fetch up")
	deadLetters = flag.Bool("dead-letters", true, "the cluster has dead-letter topics")
)

// lockTime is the duration of a lock.
var lockTime time.Duration

// TestChaos runs the proof that the package comment describes.
func TestChaos(t *testing.T) {
	lockTime = *lockFlag
	s := newSuite(t)
	s.createQueue(*partitions, "segment.bytes=1048576")
	configs := []string{
		fmt.Sprintf("share.record.lock.duration.ms=%d", lockTime.Milliseconds()), fmt.Sprintf("share.delivery.count.limit=%d", *limit),
	}
	if s.Cluster != nil {
		// With the default of 45 s, some partitions would often be assigned only to dead members.
		// Kafka allows no shorter timeout.
		configs = append(configs, "share.session.timeout.ms=8000", "share.heartbeat.interval.ms=1000")
	}
	if *deadLetters {
		s.CreateTopic(deadTopic, 3, *replicas)
		configs = append(configs, "errors.deadletterqueue.topic.name="+deadTopic)
	}
	r := NewRecorder(true, func(m Message) (string, string) { return topic, keyOf(m) })
	var limits *keyLimits
	if withRules() {
		limits = newLimits()
		for name, value := range limits.configs() {
			configs = append(configs, name+"="+value)
		}
		firstTick := s.startSchedules()
		defer func() {
			if !t.Failed() {
				s.verifyTicks(firstTick)
			}
		}()
	}
	s.configureGroup(configs...)
	f := s.startWorkers(*workers, r, s.shareConsumer)
	p := s.startProducers(4, *rate, r)
	started := time.Now()
	s.workUnderFaults(f, *messages)
	s.finish(p)
	written := p.bytes.Load()
	t.Logf("%d messages, %d MiB, in %v under %v",
		r.Counts().Written, written>>20, time.Since(started).Round(time.Second), f.count)
	s.drain(f, s.open)
	f.stop()
	if *deadLetters {
		s.readDeadLetters(r)
	} else {
		r.AssumeDeadLetters(*limit)
	}
	s.verify(r.Promise(topic, *limit), limits, r.Finish()[topic])
	s.verifyFaults(f, Rejected, Returned, Hanging, Deadly)
	if s.Cluster != nil {
		s.emptied(written)
	}
}

// workUnderFaults lets the workers work and causes faults, until enough faults have happened and
// enough messages are written.
func (s *suite) workUnderFaults(f *workerPool, enough int64) {
	s.Helper()
	counts := f.recorder.Counts
	faulting, killed := s.killNodes()
	disturbance, report := time.Now(), time.Now()
	progress := pacer{since: time.Now()}
	for over := false; !over || counts().Written < enough; time.Sleep(50 * time.Millisecond) {
		f.supervise()
		select {
		case <-faulting:
			over = true
		default:
		}
		if time.Now().After(disturbance) {
			f.disturb()
			// Each worker lives for about a minute.
			disturbance = time.Now().Add(time.Duration(s.Rand.Int64N(int64(2*time.Minute) / int64(len(f.slots)))))
		}
		if time.Now().After(report) {
			s.Logf("%d written, %d accepted, faults %v", counts().Written, counts().Accepted, f.count)
			report = time.Now().Add(10 * time.Second)
		}
		s.Must(progress.observe(counts().Accepted))
	}
	s.Must(killed.err)
	for _, at := range killed.at {
		f.recorder.Disconnected(AllWorkers, at)
	}
	f.count["node killed"] = len(killed.at)
}

// drain waits until the workers have finished all messages, without faults. open counts the others.
func (s *suite) drain(f *workerPool, open func(context.Context) (int64, error)) {
	s.Helper()
	progress := pacer{since: time.Now()}
	for last := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		f.supervise()
		ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
		left, err := open(ctx)
		cancel()
		if err == nil && left == 0 {
			return
		}
		if time.Since(last) > 5*time.Second {
			s.Logf("draining: %d messages are open (%v), %d accepted", left, err, f.recorder.Counts().Accepted)
			last = time.Now()
		}
		// The remaining messages may be poison, which nobody accepts. So a decrease of the open
		// messages counts as progress.
		s.Must(progress.observe(f.recorder.Counts().Accepted - left))
	}
}

// pacer fails the test if there is no progress for too long.
type pacer struct {
	best  int64
	since time.Time
}

func (p *pacer) observe(done int64) error {
	switch {
	case done != p.best:
		p.best, p.since = done, time.Now()
	case time.Since(p.since) > timeout:
		return fmt.Errorf("no progress for %v", timeout)
	}
	return nil
}

// nodeKills has the faults of nodes. Only the goroutine that causes them uses it until that has
// ended.
type nodeKills struct {
	at  []int64 // before each kill
	err error
}

// killNodes kills one node after the other and starts it again. It closes the channel at the end.
func (s *suite) killNodes() (<-chan struct{}, *nodeKills) {
	done, killed := make(chan struct{}), &nodeKills{}
	if s.Cluster == nil {
		close(done)
		return done, killed
	}
	rng := rand.New(rand.NewPCG(*seed, 1))
	go func() {
		defer close(done)
		for range *kills {
			pause := time.Duration(rng.Int64N(int64(3 * time.Second)))
			if tick := time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)); tick < 5*time.Second {
				pause = tick + pause/500 // while the schedules send
			}
			time.Sleep(pause)
			n := s.Cluster.Nodes[rng.IntN(len(s.Cluster.Nodes))]
			killed.at = append(killed.at, time.Now().UnixNano())
			ctx, cancel := context.WithTimeout(s.Context(), timeout)
			killed.err = s.Cluster.Restart(ctx, n, time.Duration(rng.Int64N(int64(2*time.Second))))
			cancel()
			if killed.err != nil {
				return
			}
		}
	}()
	return done, killed
}

// readDeadLetters passes the records of the dead-letter topic to the recorder.
func (s *suite) readDeadLetters(recorder *Recorder) {
	s.Helper()
	s.Must(s.Read(s.Within(timeout), deadTopic, func(r *kgo.Record) {
		l, err := parseDeadLetter(r, topic, group, ParseValue)
		if err != nil {
			s.Errorf("dead letter %d/%d: %v", r.Partition, r.Offset, err)
			return
		}
		recorder.DeadLetter(l)
	}))
}

// parseDeadLetter reads the value, and the headers of KIP-1191.
func parseDeadLetter(r *kgo.Record, topic, group string, parse func([]byte) (Message, error)) (DeadLetter, error) {
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	const prefix = "__dlq.errors."
	number := func(name string) (n int64, err error) { return strconv.ParseInt(headers[prefix+name], 10, 64) }
	partition, err1 := number("partition")
	offset, err2 := number("offset")
	count, err3 := number("delivery.count")
	m, err4 := parse(r.Value)
	err := errors.Join(err1, err2, err3, err4)
	if headers[prefix+"topic"] != topic || headers[prefix+"group"] != group {
		err = errors.Join(err, errors.New("of another topic or group"))
	}
	if err != nil {
		return DeadLetter{}, fmt.Errorf("%w; headers %q", err, headers)
	}
	return DeadLetter{Place{int32(partition), offset}, m, int32(count), headers[prefix+"message"]}, nil
}

// verify fails the test if the history of a queue breaks a promise. limits may be nil.
func (s *suite) verify(promise check.Queue, limits *keyLimits, events []*history.Event) {
	s.Helper()
	s.Must(violations(promise, limits, events).Err(events))
	if limits == nil {
		return
	}
	// A key has reached a limit if it breaks the next lower one.
	lower := violations(promise, &keyLimits{limits.inFlight - 1, limits.rate - 1}, events)
	atLimit, atRate := lower.Count(check.OverLimit), lower.Count(check.OverRate)
	s.Logf("%d keys have reached their limit in flight, and %d their rate", atLimit, atRate)
	// On a slow machine the journals may not prove a rate, nor a limit that workers of SQS reach.
	if promise.ByMember && atLimit == 0 {
		s.Error("no keys at their limit in flight: the test proves nothing")
	}
}

func violations(promise check.Queue, limits *keyLimits, events []*history.Event) *check.Report {
	if limits != nil {
		promise.RatePeriod, events = ratePeriod, slices.Concat(limits.events(events[0].Group), events)
	}
	var r check.Report
	promise.Check(events, &r)
	return &r
}

// verifyFaults fails the test if one of the intended faults did not happen. poison has the kinds of
// messages that the producers wrote besides Plain.
func (s *suite) verifyFaults(f *workerPool, poison ...Kind) {
	s.Helper()
	r := f.recorder.Counts()
	s.Logf("%+v", r)
	happened := map[string]int64{
		"acceptances": r.Accepted, "redeliveries": r.Redeliveries, "ended locks": r.Expired, "renewals": r.Renewals,
		"workers that were killed": int64(f.count["worker killed"]), "workers that were paused": int64(f.count["worker paused"]),
		"workers that died": int64(f.count["worker died"]),
	}
	if !f.recorder.byMember {
		happened["late acknowledgements"] = r.Late
	}
	if *deadLetters {
		for _, k := range poison {
			happened["dead letters: "+k.String()] = r.DeadLetters[k]
		}
	}
	for what, n := range happened {
		if n == 0 {
			s.Errorf("no %s: the test proves nothing", what)
		}
	}
	if s.Cluster != nil && f.count["node killed"] < *kills {
		s.Errorf("%d nodes were killed, want %d", f.count["node killed"], *kills)
	}
}
