package check

import (
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"balsa/test/internal/history"
)

type register struct {
	group     string
	partition int32
}

func registerOf(e *history.Event) register { return register{e.Group, e.Partition} }

// Unset is the value of a register that was never set.
const Unset int64 = -1

// Registers checks that the operations on each register are linearizable: each takes effect at one
// moment between its call and its answer.
func Registers(events []*history.Event, r *Report) {
	model := porcupine.Model{
		Init: func() any { return Unset },
		Step: func(state, input, _ any) (bool, any) {
			e := input.(*history.Event)
			return e.Op == history.Set || state == e.Offset, e.Offset
		},
	}
	for name, events := range groupBy(of(events, history.Set, history.Get), registerOf) {
		operations := operationsOf(events)
		if porcupine.CheckOperations(model, operations) {
			continue
		}
		_, info := porcupine.CheckOperationsVerbose(model, operations, 0)
		culprit := firstUnplaced(operations, info.PartialLinearizations()[0])
		r.Add(NotLinearizable, culprit, "%s got %d from %s/%d, which no order of the operations explains",
			culprit.Client, culprit.Offset, name.group, name.partition)
	}
}

// operationsOf leaves out the operations that say nothing. One of them is a Set without an answer
// whose value nobody saw: it may always have come last.
func operationsOf(events []*history.Event) (operations []porcupine.Operation) {
	seen := map[int64]time.Duration{} // the last time for each value
	for _, e := range of(events, history.Get) {
		if e.Outcome == history.OK {
			seen[e.Offset] = max(seen[e.Offset], e.End)
		}
	}
	for _, e := range events {
		switch {
		case e.Outcome == history.OK:
			operations = append(operations, porcupine.Operation{Input: e, Call: int64(e.Begin), Return: int64(e.End)})
		case e.Op == history.Set && e.Outcome == history.Unknown && seen[e.Offset] > e.Begin:
			operations = append(operations, porcupine.Operation{Input: e, Call: int64(e.Begin), Return: int64(endOfTime)})
		}
	}
	return operations
}

// firstUnplaced returns the operation that ends first among those that the longest valid order
// lacks.
func firstUnplaced(operations []porcupine.Operation, orders [][]int) *history.Event {
	var longest []int
	for _, order := range orders {
		if len(order) > len(longest) {
			longest = order
		}
	}
	first := -1
	for i, o := range operations {
		if !slices.Contains(longest, i) && (first < 0 || o.Return < operations[first].Return) {
			first = i
		}
	}
	return operations[first].Input.(*history.Event)
}

// Commits checks that the members of a group never set an offset back. A commit that the client had
// to repeat is exempt: its first attempt may arrive late, and the next owner of the partition then
// begins there.
func Commits(events []*history.Event, r *Report) {
	for name, commits := range groupBy(of(events, history.Set), registerOf) {
		var highest *history.Event
		late := int64(-1) // the lowest offset that may have arrived late
		for _, e := range commits {
			switch {
			case e.Outcome == history.Unknown && (late < 0 || e.Offset < late):
				late = e.Offset
			case e.Outcome != history.OK:
			case highest == nil || e.Offset > highest.Offset:
				highest = e
			case highest.Before(e) && e.Offset < highest.Offset && (late < 0 || e.Offset < late):
				r.Add(WentBack, e, "%s set the offset of %s/%d from %d to %d", e.Client, name.group, name.partition, highest.Offset, e.Offset)
			}
		}
	}
}
