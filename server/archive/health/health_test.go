package health

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBoard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		b, began := NewBoard(slog.New(slog.NewTextHandler(&lines, nil))), time.Now()
		b.Report(Read, "a-0", errors.New("first"))
		time.Sleep(time.Second)
		b.Report(Read, "a-0", errors.New("second"))
		b.Report(Read, "a-0", context.Canceled)
		b.Report(Read, "b-0", nil)
		if p := b.Problems(); len(p) != 1 || p[0].Cause != "second" || !p[0].Since.Equal(began) {
			t.Errorf("%+v", p)
		}
		if b.Report(Read, "a-0", nil); len(b.Problems()) > 0 || strings.Count(lines.String(), "\n") != 2 {
			t.Errorf("%+v\n%s", b.Problems(), &lines)
		}
		for i := range 2 * maxProblems {
			b.Report(Upload, strconv.Itoa(i), errors.New("away"))
		}
		if n := len(b.Problems()); n != maxProblems {
			t.Errorf("%d problems", n)
		}
		if time.Sleep(memory + time.Second); len(b.Problems()) > 0 {
			t.Error("problems stay although nothing fails any more")
		}
	})
}
