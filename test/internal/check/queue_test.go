package check

import (
	"testing"
	"time"
)

func TestQueue(t *testing.T) {
	q := Queue{Groups: map[string][]string{"g": {"red"}}, MaxDeliveries: 3, Window: time.Minute, TTL: 30 * time.Second}
	const end = "40 f tally group=g label=stats count=0"
	findsAll(t, q.Check, `
1 s send id=a at=0@0 label=red
1 s send id=b at=0@1 label=red span=5
1 s send id=c at=0@2 label=blue
2 s send id=a at=0@0 label=red
2 v receive id=a at=0@0 group=g count=1 span=2
5 w receive id=a at=0@0 group=g count=2 span=2
6 w accept id=a group=g count=2
7 v receive id=b at=0@1 group=g count=1 span=2
8 v release id=b group=g count=1 span=3
12 v receive id=b at=0@1 group=g count=2 span=2
13 v reject id=b group=g count=2
13 f dead id=b group=g count=2 label=rejected
40 f tally group=g label=metrics count=0
`+end,
		plant("a message is lost", Lost, "6 w accept id=a group=g count=2\n", ""),
		plant("a dead letter is lost", Lost, "13 f dead id=b group=g count=2 label=rejected\n", ""),
		plant("a purge takes a message", "", "6 w accept id=a group=g count=2", "6 o purge"),
		plant("an earlier purge does not", Lost, "6 w accept id=a group=g count=2", "0.5 o purge"),
		plant("a lock ends early", TwoHolders, "5 w receive", "3 w receive"),
		plant("a lock is released", "", "5 w receive", "2.5 v release id=a group=g count=1\n3 w receive"),
		plant("an extension is ignored", TwoHolders, "5 w receive", "3 v extend id=a group=g count=1 span=9\n5 w receive"),
		plant("one delivery goes to two workers", TwoHolders, "group=g count=2 span=2\n6", "group=g count=1 span=2\n6"),
		plant("the delay of a release is ignored", TwoHolders, "12 v receive", "10 v receive"),
		plant("the delay of a message is ignored", Early, "7 v receive", "4 v receive"),
		plant("an accepted message comes again", AfterAccept, end, "20 v receive id=a at=0@0 group=g count=3"),
		plant("an old receipt is accepted", AfterAccept, "6 w accept", "5.5 v accept id=a group=g count=1\n6 w accept"),
		plant("an old receipt finds its message done", "", end, "7 v accept id=a group=g count=1"),
		plant("an accepted message dies", WrongDeath, end, "20 f dead id=a group=g count=3 label=limit"),
		plant("a message dies before its limit", WrongDeath, "label=rejected", "label=limit"),
		plant("a message expires early", WrongDeath, "label=rejected", "label=expired"),
		plant("too many deliveries", Miscounted, "group=g count=2 span=2\n13", "group=g count=4 span=2\n13"),
		plant("the filter is ignored", Unwanted, end, "20 v receive id=c at=0@2 group=g count=1"),
		plant("the filter is changed", "", end, "19 o filter group=g label=blue\n20 v receive id=c at=0@2 group=g count=1"),
		plant("a duplicate is stored", Doubled, "2 s send id=a at=0@0", "2 s send id=a at=0@3"),
		plant("a duplicate behind the window is stored", "", "2 s send id=a at=0@0", "62 s send id=a at=0@3"),
		plant("a duplicate without an answer is stored late", "", "2 s send id=a at=0@0",
			"2 s send id=a outcome=unknown\n62 v receive id=a at=0@3 group=g count=1"),
		plant("a duplicate is stored, and dies", Doubled, end,
			"31 f dead id=a at=0@3 group=g label=expired\n32 s send id=d at=0@4\n"+end),
		plant("a message dies, and its duplicate behind the window is accepted", "", end, end+`
41 s send id=d label=red outcome=unknown
80 f dead id=d at=0@3 group=g label=expired
110 s send id=d at=0@4 label=red
111 v receive id=d at=0@4 group=g count=1 span=2
112 v accept id=d group=g count=1`),
		plant("stats are wrong", Miscounted, "label=stats count=0", "label=stats count=1"),
	)
}

func TestKeyOrder(t *testing.T) {
	findsAll(t, Queue{Groups: map[string][]string{"g": nil}, MaxDeliveries: 3, Ordered: true, AllSeen: true}.Check, `
1 s send id=a key=k at=0@0
1 s send id=b key=k at=0@1
2 v receive id=a key=k at=0@0 group=g count=1
4 v accept id=a group=g count=1
5 w receive id=b key=k at=0@1 group=g count=1
6 w accept id=b group=g count=1`,
		plant("the next message comes early", Reordered, "5 w receive", "3 w receive"),
		plant("nobody gets a delivery", Miscounted, "at=0@1 group=g count=1", "at=0@1 group=g count=2"),
		plant("both come in one call", "", "5 w receive", "2 v receive"),
	)
}
