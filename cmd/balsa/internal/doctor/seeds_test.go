package doctor

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/connect"
)

func TestConnectRemedy(t *testing.T) {
	for err, want := range map[error]string{
		connect.ErrSilent: "hangs", connect.ErrNotKafka: "--listen", connect.ErrWantsTLS: "--tls",
		kerr.UnknownServerError: "balsa server",
		errors.New("odd"):       "--brokers", &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}: "open port 9092",
	} {
		if got := connectRemedy("db:9092", err); !strings.Contains(got, want) {
			t.Errorf("%v: %s", err, got)
		}
	}
}
