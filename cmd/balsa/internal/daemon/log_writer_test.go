package daemon

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLogThatHangsHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, in := io.Pipe()
		logger, began := NewLogger(in, "info", "text"), time.Now()
		for i := range 3000 {
			logger.Info("line", "number", i, "text", strings.Repeat("x", 1000))
		}
		if waited := time.Since(began); waited != logTimeout {
			t.Errorf("the lines have waited for %v", waited)
		}
		time.AfterFunc(time.Second, func() { _ = in.Close() })
		got, _ := io.ReadAll(out)
		if !bytes.Contains(got, []byte("number=900 ")) || len(got) > maxLogBacklog+3000 {
			t.Errorf("%d bytes are written in the end", len(got))
		}
	})
}
