package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// maxShareTasks bounds the tasks of a shard that run at the same time. A task concerns one group.
const maxShareTasks = 16

// startShareTasks starts waiting tasks, up to maxShareTasks. Each runs on its own goroutine. It
// ends soon after this node stops coordinating the shard, and close waits for it. The caller holds
// s.mu.
func (s *shard) startShareTasks() {
	for len(s.shareTasks) > 0 && s.runningShareTasks < maxShareTasks {
		t, leader, term := s.shareTasks[0], s.leader, s.term
		s.shareTasks = s.shareTasks[1:]
		s.runningShareTasks++
		epoch := s.nextShareEpoch()
		s.tasks.Go(func() {
			errs := s.config.runShareTask(term, epoch, t)
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.leader == leader && slices.Contains(errs, kerr.FencedStateEpoch) {
				// A later request arrived before this one, so it needs a new epoch.
				epoch = s.nextShareEpoch()
				s.mu.Unlock()
				errs = s.config.runShareTask(term, epoch, t)
				s.mu.Lock()
			}
			s.runningShareTasks--
			if s.leader == leader {
				leader.ShareTaskDone(time.Now(), t, errs)
				s.collectAndWake()
			}
			s.startShareTasks()
		})
	}
}

// nextShareEpoch returns the epoch of the next request. The caller holds s.mu and coordinates.
func (s *shard) nextShareEpoch() share.Epoch {
	s.shareRequests++
	return share.Epoch{Shard: s.id, Term: s.epoch, Number: s.shareRequests}
}

// shareTimeout bounds one attempt to reach the leaders of partitions. It is shorter than
// CommitTimeout, so that a waiting client gets the leaders' error and not just a timeout.
func (c Config) shareTimeout() time.Duration { return c.CommitTimeout / 2 }

// runShareTask makes one attempt at a task, and returns an error or nil for each of its partitions.
func (c Config) runShareTask(ctx context.Context, epoch share.Epoch, t *group.ShareTask) []*kerr.Error {
	ctx, cancel := context.WithTimeout(ctx, c.shareTimeout())
	defer cancel()
	partitions := make([]metadata.TopicPartition, len(t.Partitions))
	for i, p := range t.Partitions {
		partitions[i] = metadata.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	}
	var errs []error
	switch t.Kind {
	case group.InitializeShare:
		errs = c.Shares.Initialize(ctx, t.Group, epoch, partitions)
	case group.AddShare:
		errs = c.Shares.Add(ctx, t.Group, epoch, partitions)
	case group.DeleteShare:
		errs = c.Shares.Delete(ctx, t.Group, epoch, partitions)
	case group.AlterShare:
		starts := make([]ShareStart, len(partitions))
		for i, p := range partitions {
			starts[i] = ShareStart{p, t.Starts[i]}
		}
		errs = c.Shares.Alter(ctx, t.Group, epoch, starts)
	}
	invariant.Check(len(errs) == len(partitions), "%d answers for %d share partitions", len(errs), len(partitions))
	coded := make([]*kerr.Error, len(errs))
	for i, err := range errs {
		coded[i] = shareError(err)
	}
	return coded
}

// shareError returns the error that clients get for an error of a partition's leader.
func shareError(err error) *kerr.Error {
	var known *kerr.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return known
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return kerr.RequestTimedOut
	}
	return kerr.UnknownServerError
}
