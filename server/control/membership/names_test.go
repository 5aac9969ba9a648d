package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A name that does not resolve is logged once, and once more when it resolves.
func TestUnresolvedAdvertisedAddressIsLogged(t *testing.T) {
	for _, test := range []struct {
		failures int
		want     string // levels of the log lines
	}{{0, ""}, {1, ""}, {2, "ERROR INFO"}, {9, "ERROR INFO"}} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			n, asked := newNames(slog.New(slog.NewTextHandler(&out, nil))), 0
			n.lookup = func(_ context.Context, host string) ([]string, error) {
				if asked++; host != "broker.example" {
					t.Errorf("looked for %q", host)
				}
				if asked <= test.failures {
					return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
				}
				return []string{"192.0.2.1"}, nil
			}
			n.checkAdvertised(t.Context(), "broker.example:9092")
			if got := levels(out.String()); got != test.want || asked != test.failures+1 {
				t.Errorf("after %d failures: logged %q, want %q; asked %d times", test.failures, got, test.want, asked)
			}
		})
	}
}

func levels(lines string) string {
	var levels []string
	for line := range strings.Lines(lines) {
		_, level, _ := strings.Cut(line, "level=")
		level, _, _ = strings.Cut(level, " ")
		levels = append(levels, level)
	}
	return strings.Join(levels, " ")
}

func TestOnlyAPeerThatNeverResolvesIsLogged(t *testing.T) {
	unknown := &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", Name: "node2", IsNotFound: true}}
	for name, test := range map[string]struct {
		results []error
		want    string
	}{
		"misspelt":     {[]error{unknown, fmt.Errorf("again: %w", unknown), unknown}, "ERROR"},
		"starts later": {[]error{unknown, errors.New("refused")}, ""},
		"stops":        {[]error{nil, unknown, unknown, unknown}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			n := newNames(slog.New(slog.NewTextHandler(&out, nil)))
			for _, err := range test.results {
				n.dialed("node2:9093", err)
				time.Sleep(nameCheckInterval)
			}
			if levels(out.String()) != test.want {
				t.Errorf("%s: logged %s", name, out.String())
			}
		})
	}
}
