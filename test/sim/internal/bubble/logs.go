package bubble

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"balsa/test/internal/check"
)

// logHandler writes the lines of all levels to the log of the run, with the simulated time. A
// killed process logs nothing.
type logHandler struct {
	node  *node
	in    *instance
	attrs string
}

func newLogHandler(n *node, in *instance) slog.Handler { return logHandler{node: n, in: in} }

func (h logHandler) Enabled(context.Context, slog.Level) bool { return !h.in.killed.Load() }

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	var line strings.Builder
	line.WriteString(r.Level.String() + " " + r.Message + h.attrs)
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&line, " %v", a)
		return true
	})
	line.WriteByte('\n')
	h.node.world.writeLine(h.in.name, line.String())
	switch r.Message {
	case "using the archive":
		h.in.leased.Store(true)
	case "the cluster refuses the data directory":
		h.in.refused.Store(true)
	case "a replica has damaged records": // no simulated fault does that
		h.node.world.Violate(check.Changed, "%s: %s", h.in.name, &line)
	}
	h.node.world.moments.onLog(h.node, r.Message, line.String())
	return nil
}

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key != "node" {
			h.attrs += " " + a.String()
		}
	}
	return h
}

func (h logHandler) WithGroup(string) slog.Handler { return h }
