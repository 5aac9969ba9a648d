package check

import (
	"fmt"
	"testing"

	"balsa/test/internal/history"
)

func TestPartitionsTakeTurns(t *testing.T) {
	transcript := "1 node led at=1@-1 end=200\n1 s send id=quiet at=1@0\n"
	for i := range PassedReceives + 1 {
		transcript += fmt.Sprintf("1 s send id=m%d at=0@%[1]d\n", i)
		transcript += fmt.Sprintf("%d w receive id=m%d group=g count=1 label=singly\n%[1]d w accept id=m%d group=g count=1\n", 10+i, i)
	}
	findsAll(t, Queue{Groups: map[string][]string{"g": nil}, MaxDeliveries: 3}.Check, transcript+`20.5 w receive id=quiet group=g count=1 label=singly
100 w accept id=quiet group=g count=1`,
		plant("a partition starves", Starved, "20.5 w", "99 w"),
		plant("it has no working leader", "", "20.5 w", "99 w", "end=200", "end=30"),
		plant("its message comes late", "", "20.5 w", "99 w", "1 s send id=quiet", "30 s send id=quiet"),
	)
}

func TestCompare(t *testing.T) {
	single := parse(t, "1 w measure group=sqs label=wait count=12\n1 w measure group=sqs label=rate key=k count=2")
	findsAll(t, func(spread []*history.Event, r *Report) { Compare(single, spread, r) }, `
1 w measure group=sqs label=wait count=24
1 w measure group=sqs label=rate key=k count=2`,
		plant("a job waits too long", Unlike, "count=24", "count=25"),
		plant("unseen deliveries use up a rate", Unlike, "k count=2", "k count=1"),
		plant("a rate is exceeded", Unlike, "k count=2", "k count=3"),
		plant("a figure is missing", Unlike, "key=k", "key=other"),
	)
}
