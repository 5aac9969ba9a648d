package check

import "testing"

func TestAMQP(t *testing.T) {
	q := AMQP{Queue: Queue{Groups: map[string][]string{"g": nil}, MaxDeliveries: 9}, SingleActive: true, MaxMessages: 3}
	findsAll(t, q.Check, `
		1 ann send id=a channel=p
		1 ann send id=b channel=p
		1 ann send id=c channel=p
		1 ann send id=d channel=p outcome=unknown
		2 bob receive id=a group=g channel=x count=1 until=20
		20 bob release id=a group=g channel=x count=1
		2 bob active channel=x end=20
		21 eve receive id=a group=g channel=y count=2 label=redelivered
		22 eve accept id=a group=g channel=y count=2
		21 eve active channel=y end=23
		30 last receive id=b group=g count=1 at=0@1
		30 last receive id=c group=g count=1 at=0@2
		31 last accept id=b group=g count=1
		31 last accept id=c group=g count=1`,
		plant("a confirmed message is lost", Lost, " outcome=unknown", ""),
		plant("a publish overtakes another", Reordered, "0@1", "0@3"),
		plant("channels have no common order", "", "0@1", "0@3", "id=c channel=p", "id=c channel=q"),
		plant("an unconfirmed publish is late", "", "0@1", "0@3", "id=b channel=p", "id=b channel=p outcome=unknown"),
		plant("a lock ends while its channel lives", TwoHolders, "21 eve receive", "17 eve receive"),
		plant("an acknowledgement is lost", AfterAccept, "bob release", "bob accept"),
		plant("a repeated delivery has no flag", Miscounted, " label=redelivered", ""),
		plant("two consumers are active", TwoActive, "21 eve active", "19 eve active"),
		plant("the queue is too long", OverLength,
			"31 last accept id=b", "30 last receive id=d group=g count=1 at=0@3\n31 last accept id=b"),
	)
}
