//go:build eos

package eos

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
)

// TestExactlyOnce runs the proof with each of the two group protocols.
func TestExactlyOnce(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			s := newSuite(t, protocol == "consumer")
			s.write(*records)
			s.startWorkers()
			started := time.Now()
			s.pacer.restart(started)
			exits := s.chaos()
			s.drain()
			took := time.Since(started)
			s.closed()
			s.verify()
			starts := 0
			for _, sl := range s.slots {
				starts += sl.starts
			}
			t.Logf("%d inputs in %v; %d workers started, %d of them ended by themselves", s.total(), took.Round(time.Second), starts, exits)
		})
	}
}

func (s *suite) total() int64 {
	sum := int64(0)
	for _, n := range s.inputs {
		sum += n
	}
	return sum
}

// drain waits until the workers have processed all inputs, without faults. It fails if they make no
// progress. Workers may still end because of the last fault, such as a coordinator that hung and now
// answers. So it tells them to stop when none has ended for a while.
func (s *suite) drain() {
	s.Helper()
	for calm := 0; calm < 15; calm++ {
		if ended := s.refill(); ended > 0 {
			calm = 0
		}
		if done, _ := s.progress(); done < s.total() {
			calm = 0
		}
		time.Sleep(200 * time.Millisecond)
	}
	for _, sl := range s.slots {
		s.Dismiss(sl.Process)
	}
}

// closed waits until no transaction is open: then the last stable offset of each output partition
// is its end. The transactions of killed workers must be aborted after their timeout.
func (s *suite) closed() {
	s.Helper()
	s.Eventually("close all transactions", timeout, func(ctx context.Context) error {
		ends, err := s.Admin.ListEndOffsets(ctx, outputTopic)
		if err != nil {
			return err
		}
		stable, err := s.Admin.ListCommittedOffsets(ctx, outputTopic)
		if err != nil {
			return err
		}
		for p := range int32(partitions) {
			end, _ := ends.Lookup(outputTopic, p)
			lso, _ := stable.Lookup(outputTopic, p)
			if end.Err != nil || lso.Err != nil || lso.Offset != end.Offset {
				return fmt.Errorf("partition %d: last stable offset %d (%v), end %d (%v)%s", p, lso.Offset, lso.Err, end.Offset, end.Err, s.openTransactions())
			}
		}
		return nil
	})
}

// openTransactions describes the cluster's transactions, for messages.
func (s *suite) openTransactions() string {
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	listed, err := s.Admin.ListTransactions(ctx, nil, nil)
	if err != nil {
		return fmt.Sprintf("; transactions: %v", err)
	}
	var b strings.Builder
	listed.Each(func(l kadm.ListedTransaction) { fmt.Fprintf(&b, "; %s: %s", l.TxnID, l.State) })
	return b.String()
}

// members describes the members of the group and their partitions, for messages.
func (s *suite) members() string {
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	var b strings.Builder
	if s.consumer {
		described, err := s.Admin.DescribeConsumerGroups(ctx, s.group)
		g := described[s.group]
		fmt.Fprintf(&b, "; group (%v): %s, %d members, epoch %d", err, g.State, len(g.Members), g.Epoch)
		for _, m := range g.Members {
			fmt.Fprintf(&b, "\n%s, epoch %d, has %v, should have %v", m.MemberID, m.MemberEpoch,
				m.Assignment.Sorted(), m.TargetAssignment.Sorted())
		}
		return b.String()
	}
	described, err := s.Admin.DescribeGroups(ctx, s.group)
	g := described[s.group]
	fmt.Fprintf(&b, "; group (%v): %s, %d members", err, g.State, len(g.Members))
	for _, m := range g.Members {
		if a, ok := m.Assigned.AsConsumer(); ok {
			fmt.Fprintf(&b, "\n%s has %v", m.MemberID, a.Topics)
		}
	}
	return b.String()
}

// verify compares the output with the input. Read with isolation it must have each input exactly
// once, and without isolation it must not.
func (s *suite) verify() {
	s.Helper()
	var input []*history.Event
	for p, n := range s.inputs {
		for seq := range n {
			id := string(Input{int32(p), seq}.Value())
			input = append(input, &history.Event{Op: history.Final, Partition: int32(p), Offset: seq, ID: id})
		}
	}
	compare := func(output []*history.Event) *check.Report {
		var r check.Report
		check.CopiedInOrder(input, output, &r)
		return &r
	}
	output := s.read(kgo.ReadCommitted())
	s.Must(compare(output).Err(nil))
	s.Logf("read_committed: %d outputs of %d inputs, each exactly once and in order", len(output), len(input))

	output = s.read(kgo.ReadUncommitted())
	s.Logf("read_uncommitted: %d outputs, %d of them duplicates", len(output), len(output)-len(input))
	if compare(output).Count(check.Doubled) == 0 {
		s.Error("read_uncommitted shows no aborted copy: the test proves nothing")
	}
	if err := compare(distinct(output)).Err(nil); err != nil {
		s.Errorf("read_uncommitted: %v", err)
	}
}

// read returns all output in log order. The Key and the Count of an event name its input.
func (s *suite) read(isolation kgo.IsolationLevel) (output []*history.Event) {
	s.Helper()
	s.Must(s.Read(s.Within(10*time.Minute), outputTopic, func(r *kgo.Record) {
		in, err := ParseOutput(r.Value)
		s.Must(err)
		output = append(output, &history.Event{
			Op: history.Final, Partition: r.Partition, Offset: r.Offset, ID: fmt.Sprint(r.Partition, "@", r.Offset),
			Key: string(in.Value()), Count: int(in.Seq),
		})
	}, kgo.FetchIsolationLevel(isolation)))
	return output
}

// distinct sorts output by its input, and removes the duplicates.
func distinct(output []*history.Event) []*history.Event {
	order := func(a, b *history.Event) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Count, b.Count), cmp.Compare(a.Key, b.Key))
	}
	slices.SortFunc(output, order)
	return slices.CompactFunc(output, func(a, b *history.Event) bool { return order(a, b) == 0 })
}
