package produce

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/stdio"
)

func TestProgressOfLongWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		tally := NewTally()
		tally.Done(&kgo.Record{Value: []byte("12345")}, nil)
		stop := stdio.ShowProgress(t.Context(), &said, func() string { return tally.progress(25, 100) })
		time.Sleep(stdio.ProgressInterval + time.Second)
		stop()
		if said.String() != "1 record (5 B) so far, 25% of the input\n" {
			t.Errorf("got %q", said.String())
		}
	})
}
