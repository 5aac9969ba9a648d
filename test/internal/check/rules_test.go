package check

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func oneGroup() map[string][]string { return map[string][]string{"g": nil} }

const threeOfAKey = `
1 s send id=a key=k at=0@0
1 s send id=b key=k at=0@1
1 s send id=c key=k at=0@2
10 u receive id=a key=k at=0@0 group=g count=1 span=9
11 v receive id=b key=k at=0@1 group=g count=1 span=9
13 u accept id=a group=g count=1
14 w receive id=c key=k at=0@2 group=g count=1 span=9
15 v accept id=b group=g count=1
15 w accept id=c group=g count=1`

func TestLimitInFlight(t *testing.T) {
	const limit, early = "0 o limit group=g key=k label=in-flight count=2", "12 w receive"
	change := func(text string) string { return limit + "\n" + text + " o limit group=g key=k label=in-flight" }
	q := Queue{Groups: oneGroup(), MaxDeliveries: 3, ConfigLag: time.Second}
	findsAll(t, q.Check, limit+threeOfAKey,
		plant("one too many", OverLimit, "14 w receive", early),
		plant("a worker knows when its lock ends", OverLimit, "14 w receive", early, "span=9", "until=19"),
		plant("a lock may have ended", "", "14 w receive", early, "at=0@0 group=g count=1 span=9", "at=0@0 group=g count=1 span=2"),
		plant("an extension shortens a lock", "", "14 w receive", "10.5 u extend id=a group=g count=1 span=1\n"+early),
		plant("a purge may have ended the locks", "", "14 w receive", "11.5 o purge\n"+early),
		plant("the limit was raised", "", "14 w receive", early, limit, change("11")+" count=3 outcome=unknown"),
		plant("the limit is raised later", OverLimit, "14 w receive", early, limit, change("12.5")+" count=3"),
		plant("the limit was lifted", "", "14 w receive", early, limit, change("5")+" count=-1"),
		plant("the limit was lowered", OverLimit, limit, change("5")+" count=1"),
		plant("the leader may not know that yet", "", limit, change("13.5")+" count=1"),
		plant("the key is paused", OverLimit, "count=2", "count=0", " span=9", ""),
	)
	q.ConfigLag = 0
	findsAll(t, q.Check, change("5")+" count=1"+threeOfAKey, plant("no limit has allowed three", OverLimit, "14 w receive", early))
}

func TestRate(t *testing.T) {
	q := Queue{Groups: oneGroup(), MaxDeliveries: 3, RatePeriod: 4 * time.Second}
	const sound = "0 o limit group=g key=k label=rate count=2" + threeOfAKey
	findsAll(t, q.Check, sound,
		plant("one too many", OverRate, "14 w receive", "13.8 w receive"),
		plant("the first may have been earlier", "", "14 w receive", "13.8 w receive", "10 u receive", "9 u receive end=10.1"),
		plant("the last may have been later", "", "14 w receive", "12 w receive end=14.1"),
		plant("a repeated delivery counts", OverRate, "13 u accept id=a group=g count=1",
			"11 u release id=a group=g count=1\n12 u receive id=a key=k at=0@0 group=g count=2\n13 u accept id=a group=g count=2"),
	)
	q.Skew = time.Second
	findsAll(t, q.Check, sound, plant("a clock may have jumped", "", "14 w receive", "13.8 w receive"))
}

func TestCancel(t *testing.T) {
	const cancel = "5 s cancel id=a at=0@0 group=g"
	findsAll(t, Queue{Groups: oneGroup(), MaxDeliveries: 3}.Check, "1 s send id=a at=0@0\n"+cancel,
		plant("nobody cancels it", Lost, cancel, ""),
		plant("it is delivered", AfterCancel, cancel, cancel+"\n6 v receive id=a at=0@0 group=g count=1"),
		plant("it is in flight", AfterCancel, cancel, "4 v receive id=a at=0@0 group=g count=1 span=2\n"+cancel),
		plant("its lock has ended", "", cancel, "2 v receive id=a at=0@0 group=g count=1 span=2\n"+cancel),
		plant("it dies", AfterCancel, cancel, cancel+"\n6 f dead id=a group=g count=3 label=limit"),
		plant("the call fails", "", cancel, cancel+" outcome=unknown\n6 v receive id=a at=0@0 group=g count=1"),
	)
}

func TestUniqueUntilDone(t *testing.T) {
	findsAll(t, Queue{Groups: map[string][]string{"g": nil, "h": nil}, MaxDeliveries: 3, Unique: true}.Check, `
1 s send id=a at=0@0
2 v receive id=a at=0@0 group=g count=1
3 v accept id=a at=0@0 group=g count=1
90 s send id=a at=0@0
91 v receive id=a at=0@0 group=h count=1
92 v accept id=a at=0@0 group=h count=1`,
		plant("it is stored while a group has it", Doubled, "90 s send id=a at=0@0", "90 s send id=a at=0@1"),
		plant("it is stored when it is done", "", "90 s send id=a at=0@0", "93 s send id=a at=0@1"),
		plant("it is dropped when it is done", Lost, "90 s send", "93 s send"),
	)
}

// inTurns returns a history in which a worker gets messages one by one. Each word is a key and the first
// letter of a priority.
func inTurns(words string) string {
	var b strings.Builder
	for i, word := range strings.Fields(words) {
		m := fmt.Sprintf("id=m%d key=%c priority=%s at=0@%d", i, word[0], map[byte]string{'h': "high", 'n': "normal", 'l': "low"}[word[1]], i)
		fmt.Fprintf(&b, "1 s send %[1]s\n%[2]d f receive %[1]s group=g count=1\n%[2]d f turn %[1]s group=g\n%[2]d.5 f accept %[1]s group=g count=1\n", m, 10+i)
	}
	return b.String()
}

func TestTurns(t *testing.T) {
	high := func(n int) string { return strings.Repeat("ah ", n) }
	for _, test := range []struct {
		name          string
		fair, ordered bool
		turns         string
		want          Kind
	}{
		{"urgent ones first", false, false, "ah ah an al", ""},
		{"a normal one before a high one", false, false, "ah an ah al", Overtaken},
		{"order wins", false, true, "al an ah", ""},
		{"both levels get one", false, false, high(20) + "an ah al ah", ""},
		{"a level gets one too soon", false, false, high(19) + "al ah", Overtaken},
		{"a level gets two", false, false, high(20) + "al al ah", Overtaken},
		{"a level starves", false, false, high(23) + "al", Starved},
		{"keys take turns", true, false, "an bn cn an bn an an", ""},
		{"a key has two turns", true, false, "an bn an cn", Unfair},
		{"the queue is not fair", false, false, "an bn an cn", ""},
		{"each level has its own turns", true, false, "ah ah bn", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			var r Report
			Queue{Groups: oneGroup(), MaxDeliveries: 3, Fair: test.fair, Ordered: test.ordered}.Check(parse(t, inTurns(test.turns)), &r)
			if len(r) > 0 && r[0].Kind != test.want || len(r) == 0 && test.want != "" {
				t.Errorf("want %q, got %+v", test.want, r)
			}
		})
	}
}

func TestPause(t *testing.T) {
	findsAll(t, Queue{Groups: map[string][]string{"g": nil}, MaxDeliveries: 3, ConfigLag: time.Second}.Check, `
1 s send id=a at=0@0
2 o pause span=5
8 w receive id=a at=0@0 group=g count=1
9 w accept id=a group=g count=1`,
		plant("the pause is ignored", WhilePaused, "8 w", "4 w"),
		plant("the pause has no answer", "", "8 w", "4 w", "span=5", "span=5 outcome=unknown"),
	)
}
