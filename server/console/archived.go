package console

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/client/operator"
)

// archiveTimeout is how long one fetch of a page waits for the archive.
const archiveTimeout = 5 * time.Second

// awaitArchive looks at the answer of a fetch for windows whose records are in the archive. A
// broker answers without records while it loads them, which a window would take for the end of its
// partition. So awaitArchive fetches again, and waits. It gives up the windows for which the
// archive fails or is too slow, and returns the other windows with the answer for them. Without an
// answer they need another request.
func (r *reading) awaitArchive(ctx context.Context, windows []*window, got answers) ([]*window, answers, error) {
	refused := func(w *window) bool { return codeOf(got, w) == kerr.KafkaStorageError.Code }
	if !isEmpty(got) && !slices.ContainsFunc(windows, refused) {
		return windows, got, nil
	}
	t, err := r.ops.Topic(ctx, r.topic)
	if err != nil {
		return nil, nil, err
	}
	archived := r.ops.Archived(ctx, t)
	needsArchive := func(w *window) bool { return w.next < archived[w.name()].End }
	giveUp := func(stalls func(*window) bool) {
		windows = slices.DeleteFunc(windows, func(w *window) bool {
			if !needsArchive(w) || !stalls(w) {
				return false
			}
			r.stalled, w.from = &operator.ArchiveError{Partition: w.name()}, w.to
			return true
		})
	}
	loading := func(w *window) bool { return needsArchive(w) && codeOf(got, w) == 0 && isEmpty(got) }
	for giveUp(refused); slices.ContainsFunc(windows, loading); giveUp(refused) {
		if slices.ContainsFunc(windows, func(w *window) bool { return codeOf(got, w) != 0 }) {
			return r.takeErrors(windows, got), nil, nil // an error would end the wait at once
		}
		if got, err = r.fetch(ctx, windows, archiveTimeout); err != nil {
			return nil, nil, err
		}
		if !slices.ContainsFunc(windows, func(w *window) bool { return codeOf(got, w) != 0 }) {
			giveUp(loading)
		}
	}
	return windows, got, nil
}

// takeErrors gives their errors to windows, and returns the windows that need another request.
func (r *reading) takeErrors(windows []*window, got answers) []*window {
	return slices.DeleteFunc(windows, func(w *window) bool { return codeOf(got, w) != 0 && w.take(got) })
}

// codeOf returns the error code of a window's partition in an answer.
func codeOf(got answers, w *window) int16 {
	if p := got[w.partition]; p != nil {
		return p.ErrorCode
	}
	return kerr.UnknownServerError.Code
}

func (w *window) name() operator.Partition {
	return operator.Partition{Topic: w.topic, Number: w.partition}
}
