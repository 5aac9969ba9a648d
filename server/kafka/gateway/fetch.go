package gateway

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/parts"
	"balsa/raft"
)

// askLeaders has the leaders of the partitions answer a request.
func (c *Client) askLeaders(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	if fetch, ok := request.(*kmsg.FetchRequest); ok {
		return c.fetch(ctx, fetch)
	}
	return c.split(ctx, request, c.gateway.leader, followTimeout)
}

// pollTime is how long one leader of several waits for records. A leader cannot be told that
// another one has found some.
const pollTime = 200 * time.Millisecond

// fetch fetches from all leaders. It needs no fetch session, which would save bytes on a connection:
// the response has no session, so the caller names all partitions each time.
func (c *Client) fetch(ctx context.Context, req *kmsg.FetchRequest) (kmsg.Response, error) {
	leaders := map[raft.NodeID]bool{}
	parts.Each(req, func(of parts.Part) { leaders[c.gateway.leader(of)] = true })
	once := *req
	once.SessionID, once.SessionEpoch, once.ForgottenTopics = 0, -1, nil
	begun := time.Now()
	end := begun.Add(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	for {
		left := max(time.Until(end), 0)
		if len(leaders) > 1 {
			left = min(left, pollTime)
		}
		once.MaxWaitMillis = timers.WaitMillis(left)
		response, err := c.split(ctx, &once, c.gateway.leader, 0)
		if err != nil {
			return nil, err
		}
		bytes, complete, leaderless := fetched(response)
		over := !time.Now().Before(end) && (!leaderless || bytes > 0 || time.Since(begun) >= followTimeout)
		enough := bytes >= int(req.MinBytes) && (bytes > 0 || !leaderless)
		if complete || enough || over || ctx.Err() != nil {
			return response, nil
		}
		if leaderless {
			timers.Sleep(ctx, timers.RetryPause)
		}
	}
}

// fetched returns the size of the records in a response, whether it has an error that the caller
// must know now, and whether the leader of a partition has moved.
func fetched(response kmsg.Response) (bytes int, complete, leaderless bool) {
	resp, ok := response.(*kmsg.FetchResponse)
	if !ok || resp.ErrorCode != 0 {
		return 0, true, false
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			bytes += len(p.RecordBatches)
			leaderless = leaderless || moved(p.ErrorCode)
			complete = complete || p.ErrorCode != 0 && !moved(p.ErrorCode) || p.DivergingEpoch.Epoch >= 0
		}
	}
	return bytes, complete, leaderless
}
