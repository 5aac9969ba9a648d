package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/offsets"
)

// topicIdle is how long a view is kept after its last read.
const topicIdle = time.Minute

// offsetsTopic is a shard's partition of __consumer_offsets. It has a view only on the shard's
// leader, and only while clients read the partition.
type offsetsTopic struct {
	preparing sync.Mutex // lets one reader at a time complete the view, which takes I/O

	// The shard's mutex guards the fields below.
	view    *offsets.View  // nil without readers
	loaded  bool           // view covers the whole log, not only entries since it was made
	used    time.Time      // time of the last read
	idle    *time.Timer    // calls dropIdleTopic
	waiting map[any]func() // the wake functions of WatchOffsetsTopic, by key
}

// ReadOffsetsTopic calls read with a partition of __consumer_offsets and the state of its groups.
// Both arguments are valid only during the call. To complete the view, it may first write to the
// shard, for at most CommitTimeout. It fails with NOT_LEADER_OR_FOLLOWER if this node does not lead
// the shard or cannot write to it, and with KAFKA_STORAGE_ERROR if the shard's log cannot be read.
func (h *Host) ReadOffsetsTopic(partition int32, read func(*offsets.View, *group.State)) error {
	s := h.shard(partition)
	if s == nil {
		return kerr.NotLeaderForPartition
	}
	var ctx context.Context
	for {
		if s.readTopic(read) {
			return nil
		}
		if ctx == nil {
			timeout, cancel := context.WithTimeout(context.Background(), h.config.CommitTimeout)
			defer cancel()
			ctx = timeout
		}
		if err := s.prepareTopic(ctx); err != nil {
			return err
		}
	}
}

// WatchOffsetsTopic calls wake when a partition of __consumer_offsets has another end than the
// given one, or when this node no longer leads it. UnwatchOffsetsTopic with the same key ends that.
// wake may be called more than once, and must neither block nor call the Host.
func (h *Host) WatchOffsetsTopic(partition int32, end log.Offset, key any, wake func()) {
	s := h.shard(partition)
	if s == nil {
		wake()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.topic.loaded || s.topic.view.End() != end {
		wake()
		return
	}
	s.topic.waiting[key] = wake
}

// UnwatchOffsetsTopic ends what WatchOffsetsTopic began.
func (h *Host) UnwatchOffsetsTopic(partition int32, key any) {
	if s := h.shard(partition); s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.topic.waiting, key)
		s.topic.used = time.Now()
	}
}

func (h *Host) shard(id int32) *shard {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.shards[id]
}

// readTopic calls read if the view is complete, and returns whether it is.
func (s *shard) readTopic(read func(*offsets.View, *group.State)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.topic
	if !t.loaded || t.view.Missing(s.state.group) > 0 {
		return false
	}
	t.used = time.Now()
	read(t.view, s.state.group)
	return true
}

// prepareTopic completes the view: it reads the shard's log, and then writes an entry that reserves
// an offset for each missing key.
func (s *shard) prepareTopic(ctx context.Context) error {
	s.topic.preparing.Lock()
	defer s.topic.preparing.Unlock()
	for {
		s.mu.Lock()
		if !s.leads() || ctx.Err() != nil {
			s.mu.Unlock()
			return kerr.NotLeaderForPartition
		}
		if s.topic.view == nil {
			s.startTopicView()
		}
		g, view, loaded, epoch := s.group, s.topic.view, s.topic.loaded, s.leadership.Epoch
		missing := 0
		if loaded {
			missing = view.Missing(s.state.group)
		}
		s.mu.Unlock()
		switch {
		case !loaded:
			if err := s.loadTopic(g, view); err != nil {
				s.logger.Warn("cannot read the coordinator log for __consumer_offsets", "err", err)
				return kerr.KafkaStorageError
			}
		case missing > 0:
			// An entry without records, see offsets.View.Missing.
			if err := g.Propose(batch.KindData, buildEntry(epoch, nil, time.Now(), missing)).Wait(ctx); err != nil {
				return kerr.NotLeaderForPartition
			}
		default:
			return nil
		}
	}
}

// startTopicView makes a view that covers the entries applied from now on.
func (s *shard) startTopicView() {
	t := &s.topic
	t.view, t.used, t.waiting = offsets.New(), time.Now(), map[any]func(){}
	t.idle = time.AfterFunc(topicIdle, s.dropIdleTopic)
}

// loadTopic adds the earlier entries of the log to the view.
func (s *shard) loadTopic(g Group, view *offsets.View) error {
	before := offsets.New()
	start, err := g.Replay(func(b batch.Batch) error {
		if b.IsInternal() {
			return nil
		}
		e, err := topicEntry(b)
		if err != nil {
			return err
		}
		return before.Apply(e, nil)
	})
	if err != nil {
		return err
	}
	before.StartAt(start)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topic.view == view { // else the view was dropped during Replay
		view.Prepend(before)
		s.topic.loaded = true
	}
	return nil
}

// applyToTopic adds an entry to the view. It must be called before the entry is applied to the
// state.
func (s *shard) applyToTopic(b batch.Batch) {
	t := &s.topic
	end := t.view.End()
	e, err := topicEntry(b)
	if err == nil {
		err = t.view.Apply(e, s.state.group)
	}
	switch {
	case err != nil:
		s.logger.Warn("cannot decode a coordinator entry for __consumer_offsets", "err", err)
		t.drop()
	case t.view.End() != end:
		t.wake()
	}
}

// topicEntry decodes an entry for the view. The entry's head, if it has one, takes the first
// offset.
func topicEntry(b batch.Batch) (offsets.Entry, error) {
	h := b.Header()
	records, err := entryRecords(b, h.Epoch)
	first := h.BaseOffset + log.Offset(int(h.Count)-len(records))
	return offsets.Entry{First: first, Next: h.NextOffset(), Time: h.MaxTimestamp, Records: records}, err
}

// dropIdleTopic drops the view topicIdle after the last read.
func (s *shard) dropIdleTopic() {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.topic
	if t.view == nil {
		return
	}
	if left := topicIdle - time.Since(t.used); left > 0 || len(t.waiting) > 0 {
		t.idle.Reset(max(left, time.Second))
		return
	}
	t.drop()
}

// drop forgets the view and wakes its watchers. The next reader makes a new view.
func (t *offsetsTopic) drop() {
	if t.view == nil {
		return
	}
	t.idle.Stop()
	t.wake()
	t.view, t.loaded, t.waiting = nil, false, nil
}

func (t *offsetsTopic) wake() {
	for _, wake := range t.waiting {
		wake()
	}
}
