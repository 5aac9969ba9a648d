package daemon

import (
	"io"
	"log/slog"
	"strings"

	"balsa/internal/safetext"
	"balsa/server"
)

// NewLogger writes structured lines: key=value for people, JSON for collectors.
func NewLogger(w io.Writer, level, format string) *slog.Logger {
	w = &logWriter{to: w}
	threshold := new(slog.LevelVar) // info
	if err := threshold.UnmarshalText([]byte(level)); err != nil {
		threshold.Set(slog.LevelInfo)
	}
	options := &slog.HandlerOptions{Level: threshold, ReplaceAttr: shortened}
	if format == "json" {
		return slog.New(leveled{slog.NewJSONHandler(safetext.JSONWriter{W: w}, options), threshold})
	}
	return slog.New(leveled{slog.NewTextHandler(safetext.LineWriter{W: w}, options), threshold})
}

// leveled lets the server change the level while it runs (server.LeveledHandler).
type leveled struct {
	slog.Handler
	level *slog.LevelVar
}

var _ server.LeveledHandler = leveled{}

func (l leveled) LogLevel() *slog.LevelVar { return l.level }

// maxLogged limits the length of a logged value in bytes. Names that clients choose can have 32
// KiB, and errors repeat them.
const maxLogged = 1024

// shortened cuts long values, and takes the secrets out of errors.
func shortened(_ []string, a slog.Attr) slog.Attr {
	text := ""
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		if err, ok := a.Value.Any().(error); ok {
			text = safetext.WithoutSecrets(err.Error())
			a.Value = slog.StringValue(text)
		}
	default:
	}
	if len(text) > maxLogged {
		a.Value = slog.StringValue(strings.ToValidUTF8(text[:maxLogged], "") + "...")
	}
	return a
}
