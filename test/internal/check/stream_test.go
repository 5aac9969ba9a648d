package check

import (
	"testing"
	"time"

	"balsa/test/internal/history"
)

const stream = `
1 p send id=a at=0@0
1 p send id=b at=0@1
2 q send id=c at=0@2
3 q send id=x outcome=unknown
4 p send id=d at=0@3
5 r read id=a at=0@0
5 r read id=b at=0@1
5 r read id=c at=0@2
5 r read id=d at=0@3
6 m assign at=0@0
6 m read id=a at=0@0 group=g
6 m read id=b at=0@1 group=g
7 n assign at=0@0
7 n read id=b at=0@1 group=g
7 n read id=c at=0@2 group=g
9 f final id=a at=0@0
9 f final id=b at=0@1
9 f final id=c at=0@2
9 f final id=d at=0@3
`

func TestStream(t *testing.T) {
	const withoutA = "9 f final id=a at=0@0"
	findsAll(t, Stream{Group: "g"}.Check, stream,
		plant("a record is lost", Lost, withoutA+"\n", ""),
		plant("the end is lost", Lost, "9 f final id=d at=0@3", "8 f send id=e at=0@2\n9 f final id=e at=0@2"),
		plant("the start moves by itself", Lost, withoutA, "9 f start at=0@1"),
		plant("an operator moves the start", "", withoutA, "8 o truncate at=0@1\n9 f start at=0@1"),
		plant("a record is stored twice", Doubled, "9 f final id=d at=0@3", "9 f final id=d at=0@3\n9 f final id=c at=0@4"),
		plant("a record without an answer is stored", "", "9 f final id=d at=0@3", "9 f final id=d at=0@3\n9 f final id=x at=0@4"),
		plant("a refused record is stored", Refused, "unknown", "failed", "9 f final id=d at=0@3", "9 f final id=d at=0@3\n9 f final id=x at=0@4"),
		plant("records of a producer swap", Reordered, "id=a at=0@0", "id=a at=0@9"),
		plant("a later record overtakes", Reordered, "2 q send", "0.5 q send"),
		plant("a value is damaged", Changed, "5 r read id=b", "5 r read id=changed"),
		plant("a key is damaged", Changed, "5 r read id=b", "5 r read key=k id=b"),
		plant("an offset gets another record", Changed, "5 r read id=b", "5 r read id=x"),
		plant("an offset is left out", Gap, "id=d at=0@3", "id=d at=0@4"),
		plant("a poll goes back", WentBack, "5 r read id=d at=0@3", "5 r read id=b at=0@1"),
		plant("a poll skips", Skipped, "5 r read id=c at=0@2\n", ""),
		plant("a group skips", Skipped, "6 m read id=b at=0@1 group=g\n", "", "7 n read id=b at=0@1 group=g\n", ""),
	)
}

func TestCompleteStream(t *testing.T) {
	const unacknowledged = "9 f final id=c at=0@2\n9 f final id=d at=0@3\n"
	findsAll(t, Stream{Complete: true}.Check, `
1 p send id=a at=0@0
1 p send id=b at=0@1
1 p send id=e at=1@0
2 p send id=c outcome=unknown
2 p send id=d outcome=unknown
9 f final id=a at=0@0
9 f final id=b at=0@1
`+unacknowledged+"9 f final id=e at=1@0",
		plant("the unacknowledged end is missing", "", unacknowledged, ""),
		plant("the acknowledged end is missing", Lost, "9 f final id=b at=0@1\n"+unacknowledged, ""),
		plant("a partition is lost", Lost, "9 f final id=e at=1@0", ""),
		plant("a sequence has a hole", Lost, unacknowledged, "9 f final id=d at=0@2\n"),
		plant("unacknowledged records swap", Reordered, "id=c at=0@2", "id=d at=0@2", "id=d at=0@3", "id=c at=0@3"),
		plant("a record is in another partition", Changed, "id=d at=0@3", "id=d at=2@0"),
		plant("the first offset is not 0", Gap, "1@0", "1@1"),
		plant("offsets repeat", Gap, unacknowledged, unacknowledged+unacknowledged),
		plant("an acknowledgement names another offset", Doubled, "send id=e at=1@0", "send id=e at=1@1"),
	)
}

func TestRetention(t *testing.T) {
	const withoutA = "9 f final id=a at=0@0"
	findsAll(t, Stream{Retention: 5 * time.Second}.Check, stream,
		plant("an old record goes", "", withoutA, "9 f start at=0@1"),
		plant("a young record goes", Skipped, withoutA, "9 f start at=0@1", "5 r read id=a at=0@0\n", ""),
	)
}

func TestCompaction(t *testing.T) {
	findsAll(t, Stream{Compacted: true}.Check, `
1 p send id=a key=k at=0@0
2 p send id=b key=k at=0@1
3 p send id=c key=l at=0@2
4 p send id=d key=l at=0@3 label=tombstone
5 p send id=e key=m at=0@4
9 f final id=b key=k at=0@1
9 f final id=e key=m at=0@4`,
		plant("the latest value is lost", Lost, "9 f final id=b key=k at=0@1", "9 f final id=a key=k at=0@0"),
		plant("a deleted value returns", Returned, "9 f final id=e", "9 f final id=c key=l at=0@2\n9 f final id=e"),
	)
}

func TestTransactions(t *testing.T) {
	findsAll(t, Stream{}.Check, `
1 p send id=a at=0@0 txn=1
1 p send id=b at=1@0 txn=1
2 p commit txn=1
3 p send id=c at=0@2 txn=2
4 p abort txn=2
5 p send id=d at=0@4
5 p send id=e at=1@2
8 r read id=a at=0@0
9 f final id=a at=0@0
9 f final id=d at=0@4
9 f final id=b at=1@0
9 f final id=e at=1@2`,
		plant("an aborted record is read", AbortedRead, "9 f final id=d", "9 f final id=c at=0@2\n9 f final id=d"),
		plant("a record is read before its commit", AbortedRead, "8 r read", "1.5 r read"),
		plant("half is committed", Torn, "2 p commit", "2 p commit outcome=unknown", "9 f final id=b at=1@0\n", ""),
		plant("a commit without an answer is lost", "", "2 p commit", "2 p commit outcome=unknown",
			"9 f final id=b at=1@0\n", "", "8 r read id=a at=0@0\n9 f final id=a at=0@0\n", ""),
	)
}

func TestCopied(t *testing.T) {
	input := parse(t, "9 f final id=a\n9 f final id=b")
	findsAll(t, func(output []*history.Event, r *Report) { Copied(input, output, r) }, "9 f final id=x key=a\n9 f final id=y key=b",
		plant("a copy is missing", Lost, "key=b", "key=c"),
		plant("two copies", Doubled, "key=b", "key=b\n9 f final id=z key=a"),
	)
}

func TestCopiedInOrder(t *testing.T) {
	input := parse(t, "9 f final id=a at=0@0\n9 f final id=b at=0@1")
	const a, b = "9 f final key=a\n", "9 f final key=b\n"
	findsAll(t, func(output []*history.Event, r *Report) { CopiedInOrder(input, output, r) }, a+b,
		plant("a copy is missing", Lost, b, ""),
		plant("the copies swap", Reordered, a+b, b+a),
		plant("a copy has no original", Changed, b, b+"9 f final key=c"),
		plant("a copy is in another partition", Changed, "key=b", "key=b at=1@0"),
	)
}

const offsets = `
1 m get at=0@-1
2 m set at=0@5
3 w get at=0@5
4 m set at=0@7 end=6
5 w get at=0@5
7 w get at=0@7
8 n set at=0@9`

func TestRegisters(t *testing.T) {
	findsAll(t, Registers, offsets,
		plant("a stale read", NotLinearizable, "7 w get at=0@7", "7 w get at=0@5"),
		plant("a read goes back", NotLinearizable, "5 w get at=0@5", "4.5 w get at=0@7\n5 w get at=0@5"),
		plant("a value from nowhere", NotLinearizable, "3 w get at=0@5", "3 w get at=0@6"),
		plant("a set without an answer comes late", "", "end=6", "outcome=unknown", "7 w get at=0@7", "10 w get at=0@7"),
	)
}

func TestCommits(t *testing.T) {
	findsAll(t, Commits, offsets,
		plant("a commit goes back", WentBack, "at=0@9", "at=0@6"),
		plant("after a late commit", "", "at=0@9", "at=0@6", "2 m set", "2 m set at=0@5 outcome=unknown\n2 m set"),
	)
}

func TestErrors(t *testing.T) {
	check := func(calm bool) func([]*history.Event, *Report) {
		return func(events []*history.Event, r *Report) { Errors(events, calm, r) }
	}
	findsAll(t, check(true), "1 p send", plant("a timeout without faults", ClientError, "send", "send err=timeout"))
	findsAll(t, check(false), "1 p send err=timeout", plant("a gap in a sequence", ClientError, "timeout", "OUT_OF_ORDER_SEQUENCE_NUMBER"))
}
