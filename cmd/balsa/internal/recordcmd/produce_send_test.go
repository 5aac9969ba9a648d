package recordcmd

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
)

func TestProgressOfLongWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		tally := NewTally()
		tally.done(tally.add(&kgo.Record{Value: []byte("12345")}, Place{}), nil)
		stop := cli.ShowProgress(t.Context(), &said, func() string { return tally.progress(25, 100) })
		time.Sleep(cli.ProgressInterval + time.Second)
		stop()
		if said.String() != "1 record (5 B) so far, 25% of the input\n" {
			t.Errorf("got %q", said.String())
		}
	})
}

func TestResumeAtTheFirstRecordWithoutAnAcknowledgement(t *testing.T) {
	tally := NewTally()
	tally.buffers = true
	var all []*pending
	for line := range 6 {
		all = append(all, tally.add(&kgo.Record{}, Place{"f", line + 1}))
	}
	tally.markSent(all[:5])
	tally.done(all[0], nil)
	tally.done(all[2], kerr.MessageTooLarge)
	tally.done(all[3], nil)
	tally.abandon(context.DeadlineExceeded)
	tally.done(all[1], nil) // too late
	if tally.add(&kgo.Record{}, Place{"f", 7}) != nil {
		t.Error("a record is sent after a timeout")
	}
	var said strings.Builder
	summary := tally.Summary("t")
	summary.printResume(&said, true)
	want := `stored: everything before line 2 of f
unknown: 2 records from line 2 of f on may be stored or not
refused: 1 record from line 2 of f on
not sent: everything from line 6 of f on
to resume, send the input from line 2 of f on; some records may then be stored twice
`
	if said.String() != want {
		t.Errorf("got\n%swant\n%s", said.String(), want)
	}
}
