package coordinator

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/server/coordinator/group"
)

// A client chooses how long its regular expression takes to compile and match. So none is compiled
// or matched under the lock of a shard.

// matchTimeout is how long a heartbeat waits for the topics of regular expressions. Usual
// expressions need a few milliseconds. A later heartbeat gets the topics of slower ones.
const matchTimeout = 250 * time.Millisecond

// regexes implements group.Regexes for all shards of a node.
type regexes struct{ *bounds.PatternIndex }

func (r regexes) Matches(expression string, topics group.Topics) (names []string, done bool) {
	return r.PatternIndex.Matches(expression, topics)
}

// consumerHeartbeat answers ConsumerGroupHeartbeat.
func (h *Host) consumerHeartbeat(ctx context.Context, client group.Client, req *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	if _, s, err := h.shardOf(req.Group); err == nil {
		if stale, leads := s.staleRegexes(req.Group); leads {
			h.awaitRegexes(ctx, req.SubscribedTopicRegex, stale)
		}
	}
	return h.askGroup(ctx, client, req.Group, req)
}

// staleRegexes is group.Leader.StaleRegexes. leads is false if this node does not coordinate.
func (s *shard) staleRegexes(id string) (expressions []string, leads bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		return nil, false
	}
	return s.leader.StaleRegexes(id), true
}

// awaitRegexes waits until the expression in a request is compiled, and then a short time for its
// topics and those of the group's other expressions. sent may be nil.
func (h *Host) awaitRegexes(ctx context.Context, sent *string, others []string) {
	names := topics{h.config.Image()}
	var jobs []<-chan struct{}
	for _, expression := range others {
		_, idle := h.regexes.Start(expression, names)
		jobs = append(jobs, idle)
	}
	if sent != nil && *sent != "" {
		compiled, idle := h.regexes.Start(*sent, names)
		awaitAll(ctx, h.config.CommitTimeout, compiled)
		jobs = append(jobs, idle)
	}
	if len(jobs) > 0 {
		awaitAll(ctx, matchTimeout, jobs...)
	}
}

// awaitAll returns when all channels are closed, the time is over, or ctx ends.
func awaitAll(ctx context.Context, timeout time.Duration, channels ...<-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, c := range channels {
		select {
		case <-c:
		case <-ctx.Done():
			return
		}
	}
}

// listTimeout bounds the time for the pattern of ListTransactions. Clients give up by then
// (request.timeout.ms).
const listTimeout = 30 * time.Second

// keepMatching removes the transactions whose ids the pattern of ListTransactions does not match.
func (h *Host) keepMatching(ctx context.Context, expression string, resp *kmsg.ListTransactionsResponse) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	all := resp.TransactionStates
	ids := make([]string, len(all))
	for i := range all {
		ids[i] = all[i].TransactionalID
	}
	resp.TransactionStates = all[:0]
	matches, err := h.transactionIDs.Match(ctx, expression, ids)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
	default:
		resp.ErrorCode = kerr.InvalidRegularExpression.Code
	}
	for i, match := range matches {
		if match {
			resp.TransactionStates = append(resp.TransactionStates, all[i])
		}
	}
}
