package recordcmd

import (
	"io"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A member that follows its topics outlasts an outage of the network, as one without a group does.
func TestMemberOutlastsTheLossOfItsSession(t *testing.T) {
	for err, ends := range map[error]bool{
		&kgo.ErrGroupSession{Err: os.ErrDeadlineExceeded}:        false,
		&kgo.ErrGroupSession{Err: kerr.UnknownMemberID}:          false,
		&kgo.ErrGroupSession{Err: kerr.GroupAuthorizationFailed}: true,
		&kgo.ErrDataLoss{}: true,
	} {
		loop := consumeLoop{follow: true, out: io.Discard, progress: newReadProgress()}
		if got := loop.handle(t.Context(), kgo.NewErrFetch(err)); got != nil != ends {
			t.Errorf("%v: got %v", err, got)
		}
	}
}
