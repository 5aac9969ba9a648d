package log

import "slices"

// absentSegments are the first segments of the checkpoint whose files Open has not found. Usually
// retention has deleted them, but they may have been moved away. Open deletes a segment that lies before
// the checkpoint's first, so later checkpoints go on listing them until the log's start moves.
type absentSegments struct {
	segments  []checkpointSegment
	prevEpoch Epoch  // of the entry before them
	epochs    epochs // that begin in them
	next      *segment
}

// absentBefore returns the segments of c that precede first. c may be nil.
func absentBefore(c *checkpointFile, first *segment) absentSegments {
	if c == nil {
		return absentSegments{}
	}
	k := slices.IndexFunc(c.segments, func(s checkpointSegment) bool { return s.name == first.name })
	switch {
	case k == 0:
		return absentSegments{}
	case k < 0: // first was created after the checkpoint
		k = len(c.segments)
	}
	return absentSegments{c.segments[:k], c.prevEpoch, c.epochs.truncate(first.baseIndex), first}
}

// addTo adds the segments to a checkpoint whose first segment is first.
func (a *absentSegments) addTo(c *checkpointFile, first *segment) {
	if a.next != first {
		return
	}
	later := c.epochs
	if n := len(a.epochs); n > 0 && len(later) > 0 && later[0].Epoch == a.epochs[n-1].Epoch {
		later = later[1:] // that epoch has begun earlier
	}
	c.segments, c.epochs = slices.Concat(a.segments, c.segments), slices.Concat(a.epochs, later)
	c.prevEpoch = a.prevEpoch
}

// lastBefore returns the file name of the absent segment that precedes first, or "".
func (a *absentSegments) lastBefore(first *segment) string {
	if a.next != first {
		return ""
	}
	return a.segments[len(a.segments)-1].name.String() + dataSuffix
}
