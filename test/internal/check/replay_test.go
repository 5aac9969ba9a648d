package check

import "testing"

func TestReplay(t *testing.T) {
	const again = "6 w receive id=a at=0@0 count=1 receipt=new\n"
	const accept = "7 w accept id=a count=1 receipt=new\n"
	findsAll(t, Replay{}.Check, `
1 s send id=a at=0@0
2 v receive id=a at=0@0 count=1 receipt=old
3 v accept id=a count=1 receipt=old
3.5 o tally
4 o reset
5 v extend id=a count=1 receipt=old outcome=unknown
`+again+accept+"8 o tally",
		plant("a message does not come again", Lost, again+accept, ""),
		plant("the reset may have failed", "", again+accept, "", "4 o reset", "4 o reset outcome=unknown"),
		plant("an old receipt accepts a message that nobody got", Lost, again+accept, "7 v accept id=a count=1 receipt=old\n"),
		plant("an old receipt accepts a new delivery", Lost, accept, "7 v accept id=a count=1 receipt=old\n"),
		plant("an old receipt finds its message done", "", accept, accept+"7.5 v accept id=a count=1 receipt=old\n"),
		plant("a message is done before its acknowledgement", Lost, "7 w accept", "9 w accept"),
		plant("an old receipt extends a lock", OldReceipt, " outcome=unknown", ""),
		plant("it does so during the reset", "", " outcome=unknown", "", "4 o reset", "4 o reset end=5.5"),
		plant("a delivery during the reset may be new", "", "6 w receive", "4 w receive"),
		plant("a message is sent during the count", "", "8 o tally", "8 s send id=b at=0@1\n8 o tally"),
	)
}

func TestReplayWithSnapshots(t *testing.T) {
	const again = "4 w receive id=a at=0@0 count=1 receipt=new\n"
	findsAll(t, Replay{Snapshots: true}.Check, `
1 s send id=a at=0@0
2 v receive id=a at=0@0 count=1 receipt=old
3 o reset
`+again+"7 v accept id=a count=1 receipt=old\n8 o tally",
		plant("an old receipt accepts a message that nobody got", Lost, again, ""),
	)
}

func TestReplayWithLostAnswers(t *testing.T) {
	findsAll(t, Replay{Snapshots: true, LostAnswers: true}.Check, `
1 s send id=a at=0@0
2 v receive id=a at=0@0 count=1 receipt=old
3 o reset
7 v accept id=a count=1 receipt=old
8 o tally`,
		plant("nobody has accepted a message since the reset", Lost, "7 v accept", "2.5 v accept"),
	)
}
