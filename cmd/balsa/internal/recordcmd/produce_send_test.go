package recordcmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
)

func TestProgressOfLongWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		tally := NewTally()
		tally.Done(&kgo.Record{Value: []byte("12345")}, nil)
		stop := cli.ShowProgress(t.Context(), &said, func() string { return tally.progress(25, 100) })
		time.Sleep(cli.ProgressInterval + time.Second)
		stop()
		if said.String() != "1 record (5 B) so far, 25% of the input\n" {
			t.Errorf("got %q", said.String())
		}
	})
}
