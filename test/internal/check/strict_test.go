package check

import (
	"strings"
	"testing"
)

// The lock of v ends, and w gets the message.
const (
	acceptedByW = "15 w accept id=a group=g count=2"
	redelivered = `
0 s send id=a at=0@0 message=1
1 v receive id=a at=0@0 group=g count=1 until=10 message=1
11 w receive id=a at=0@0 group=g count=2 until=20
` + acceptedByW
)

// with plants further events in redelivered.
func with(name string, kind Kind, events ...string) planted {
	return plant(name, kind, acceptedByW, acceptedByW+"\n"+strings.Join(events, "\n"))
}

func TestLateDecisions(t *testing.T) {
	const acceptsLate, releasesLate = "12 v accept id=a group=g count=1", "12 v release id=a group=g count=1"
	q := Queue{Groups: oneGroup(), MaxDeliveries: 3, Strict: true}
	findsAll(t, q.Check, redelivered,
		plant("a lock ends early", TwoHolders, "11 w", "9 w"),
		plant("a paused worker reads its answer late", "", "1 v receive", "1 v receive end=30"),
		plant("the counts run backwards", TwoHolders, "1 v receive", "12 v receive", " until=10", ""),
		plant("a count is 0", Miscounted, "count=1", "count=0"),
		plant("nobody notes a delivery", "", "count=2", "count=3"),
		plant("an unacknowledged message is lost", "", redelivered, "0 s send id=a outcome=unknown"),
		plant("an accept has no answer", "", acceptedByW, acceptedByW+" outcome=unknown"),
		plant("a released message is lost", Lost, "w accept", "w release"),
		with("a late accept succeeds", OldReceipt, acceptsLate),
		with("a late accept has no answer", "", acceptsLate+" outcome=unknown"),
		with("a late accept finds the message done", "", "16 v accept id=a group=g count=1"),
		with("the message comes again", AfterAccept, "30 w receive id=a at=0@0 group=g count=3"),
		with("it comes again with a lost count", TwoHolders, "30 u receive id=a at=0@0 group=g count=1"),
		with("a late release succeeds", OldReceipt, releasesLate),
		with("a receipt releases twice", OldReceipt,
			"2 v release id=a group=g count=1", "3 v release id=a group=g count=1"),
		with("a duplicate gets another MessageId", Doubled, "2 s send id=a at=0@0 message=2"),
		plant("a worker gets another MessageId", Doubled, "until=20", "until=20 message=2"),
		plant("a worker uses its older receipt", OldReceipt, acceptedByW, acceptsLate, "11 w", "11 v"),
	)
}

func TestExactDeadLetters(t *testing.T) {
	const letter = "30 f dead id=a at=0@0 group=g count=2 label=rejected"
	atLimit := "count=3 label=" + strings.ReplaceAll(reasonLimit, " ", "+")
	q := Queue{Groups: oneGroup(), MaxDeliveries: 3, Strict: true}
	findsAll(t, q.Check, strings.Replace(redelivered, "accept", "reject", 1)+"\n"+letter,
		plant("it is written twice", "", letter, letter+"\n"+letter),
		plant("it has another count", WrongDeath, "count=2 label", "count=1 label"),
		plant("it has no reason", WrongDeath, "count=2 label=rejected", "count=3"),
		plant("nobody has rejected it", WrongDeath, "w reject", "w release"),
		plant("it is accepted too late", "", "15 w reject", "25 w accept", "count=2 label=rejected", atLimit),
		plant("it is accepted in time", WrongDeath, "w reject", "w accept", "count=2 label=rejected", atLimit),
		plant("it is accepted during a failover", WrongDeath, "w reject", "w accept", "count=2 label=rejected", atLimit,
			"until=20", "until=12 expiry=20"),
		plant("it names another place", Doubled, "dead id=a at=0@0", "dead id=a at=0@1"),
		plant("nobody has sent it", Changed, "dead id=a", "dead id=b"),
		plant("it comes again", AfterAccept, letter, letter+"\n25 v receive id=a at=0@0 group=g count=3"),
	)
}

func TestStrictKeyOrder(t *testing.T) {
	const acceptsA = "7 w accept id=a group=g count=2"
	findsAll(t, Queue{Groups: oneGroup(), MaxDeliveries: 3, Ordered: true, Strict: true}.Check, `
0 s send id=a key=k at=0@0
0 s send id=b key=k at=0@1
0 s send id=c key=k at=0@2
1 v receive id=a key=k at=0@0 group=g count=1 until=9
1 v receive id=b key=k at=0@1 group=g count=1 until=9
2 v release id=a group=g count=1
4 v accept id=b group=g count=1
6 w receive id=a key=k at=0@0 group=g count=2 until=8
`+acceptsA+`
10 u receive id=c key=k at=0@2 group=g count=1 until=20
12 u accept id=c group=g count=1`,
		plant("two workers have messages of the key", TwoHolders, "6 w", "3 w"),
		plant("a message passes the last but one", Reordered, "10 u", "5 u"),
		plant("a message comes again after the next", Reordered,
			acceptsA, acceptsA+" outcome=unknown\n13 w receive id=a key=k at=0@0 group=g count=3"),
		plant("a paused worker reads its answer late", "", "6 w receive", "6 w receive end=11",
			acceptsA, "8 v receive id=a key=k at=0@0 group=g count=3\n9 v accept id=a group=g count=3"),
	)
}
