package recordcmd

import (
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
)

type positionKind int

// Kinds of positions.
const (
	FromStart positionKind = iota
	fromEnd
	fromOffset
	fromTime
)

// Position is the place in a partition where reading starts. It is the same for all partitions.
type Position struct {
	Kind   positionKind
	value  int64 // the offset, or how many records before the end
	millis int64 // since the epoch, for fromTime
}

// parsePosition reads the value of --from.
func parsePosition(text string, now time.Time) (Position, error) {
	const hint = "write start, end, end-10, offset:42, or a time"
	switch text {
	case "", "start", "beginning", "earliest":
		return Position{Kind: FromStart}, nil
	case "end", "latest":
		return Position{Kind: fromEnd}, nil
	}
	if number, ok := strings.CutPrefix(text, "offset:"); ok {
		if offset, err := strconv.ParseInt(number, 10, 64); err == nil && offset >= 0 {
			return Position{Kind: fromOffset, value: offset}, nil
		}
		return Position{}, cli.Usagef(hint, "--from %s: the offset must be a number, at least 0", text)
	}
	if number, ok := strings.CutPrefix(text, "end-"); ok {
		if back, err := strconv.ParseInt(number, 10, 64); err == nil {
			return Position{Kind: fromEnd, value: back}, nil
		}
	}
	at, err := human.Time(strings.TrimPrefix(text, "time:"), now, human.Past)
	if err != nil {
		return Position{}, cli.Usagef(hint, "--from %w", err)
	}
	return Position{Kind: fromTime, millis: at.UnixMilli()}, nil
}

// resolve turns the position into an offset of a partition that holds [start, end). atTime is the
// first offset at or after the time, or negative if there is none.
func (p Position) resolve(start, end, atTime int64) int64 {
	var offset int64
	switch p.Kind {
	case FromStart:
		return start
	case fromEnd:
		offset = end - p.value
	case fromOffset:
		offset = p.value
	case fromTime:
		if atTime < 0 {
			return end
		}
		offset = atTime
	}
	return max(start, min(offset, end))
}

// offset returns the position as an option of the client. The client resolves it for partitions in
// which a group has no committed offset.
func (p Position) offset() kgo.Offset {
	switch p.Kind {
	case fromEnd:
		return kgo.NewOffset().AtEnd().Relative(-p.value)
	case fromOffset:
		return kgo.NewOffset().At(p.value)
	case fromTime:
		return kgo.NewOffset().AfterMilli(p.millis)
	default:
		return kgo.NewOffset().AtStart()
	}
}
