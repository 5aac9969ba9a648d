package controller

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
)

// producerIDsLow is the number of remaining ids at which the next block is requested: a tenth of a
// block, as in Kafka.
const producerIDsLow = 100

// ProducerIDs hands out producer ids that are unique in the cluster. It takes them from blocks that
// the controller allocates to this broker. The rest of a block is lost when the process ends, which
// does no harm: there are 2^63 ids. All methods are safe for concurrent use.
type ProducerIDs struct {
	node raft.NodeID
	do   func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex
	next, end int64 // the current block: [next, end)
	nextBlock block // empty if there is none
	request   *blockRequest
}

type block struct{ start, end int64 }

// blockRequest is an attempt to get a block.
type blockRequest struct {
	done chan struct{}
	err  error // set before done is closed
}

// NewProducerIDs returns a source of producer ids. do is Controller.Do. Call Close when it is no
// longer needed.
func NewProducerIDs(node raft.NodeID, do func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)) *ProducerIDs {
	p := &ProducerIDs{node: node, do: do}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Close cancels the current request for a block and waits for its end.
func (p *ProducerIDs) Close() {
	p.cancel()
	p.wg.Wait()
}

// Take returns a new id without waiting. If none is available, ok is false and a block is being
// requested.
func (p *ProducerIDs) Take() (id int64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take()
}

// Next returns a new id, and waits for a block if necessary. If the controller does not answer, the
// error wraps COORDINATOR_LOAD_IN_PROGRESS, which clients retry.
func (p *ProducerIDs) Next(ctx context.Context) (int64, error) {
	for {
		p.mu.Lock()
		id, ok := p.take()
		r := p.request
		p.mu.Unlock()
		if ok {
			return id, nil
		}
		if err := r.wait(ctx); err != nil {
			return 0, err
		}
	}
}

// Await waits until an id is available, ctx ends, or the request for a block fails. Take may still
// find no id afterwards.
func (p *ProducerIDs) Await(ctx context.Context) {
	p.mu.Lock()
	p.refill()
	left, r := p.remaining(), p.request
	p.mu.Unlock()
	if left == 0 {
		_ = r.wait(ctx) // Take reports the failure
	}
}

func (r *blockRequest) wait(ctx context.Context) error {
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return fmt.Errorf("wait for a block of producer ids: %w", ctx.Err())
	}
}

func (p *ProducerIDs) remaining() int64 { return p.end - p.next + p.nextBlock.end - p.nextBlock.start }

// take is Take for callers that hold p.mu. If it finds no id, p.request is set.
func (p *ProducerIDs) take() (int64, bool) {
	p.refill()
	if p.next == p.end {
		p.next, p.end, p.nextBlock = p.nextBlock.start, p.nextBlock.end, block{}
	}
	if p.next == p.end {
		return 0, false
	}
	p.next++
	return p.next - 1, true
}

// refill requests a block if few ids remain. The caller holds p.mu.
func (p *ProducerIDs) refill() {
	if p.request != nil || p.nextBlock != (block{}) || p.remaining() > producerIDsLow {
		return
	}
	r := &blockRequest{done: make(chan struct{})}
	p.request = r
	p.wg.Go(func() {
		b, err := p.fetch()
		p.mu.Lock()
		defer p.mu.Unlock()
		switch {
		case err != nil:
		case p.next == p.end:
			p.next, p.end = b.start, b.end
		default:
			p.nextBlock = b // it was empty when the request began
		}
		p.request, r.err = nil, err
		close(r.done)
	})
}

func (p *ProducerIDs) fetch() (block, error) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = int32(p.node), -1
	r, err := p.do(p.ctx, req)
	if err != nil {
		return block{}, fmt.Errorf("allocate a block of producer ids: %w: %w", err, kerr.CoordinatorLoadInProgress)
	}
	resp, ok := r.(*kmsg.AllocateProducerIDsResponse)
	if !ok || resp.ErrorCode != 0 || resp.ProducerIDLen <= 0 {
		return block{}, fmt.Errorf("allocate a block of producer ids: %w", kerr.CoordinatorLoadInProgress)
	}
	return block{resp.ProducerIDStart, resp.ProducerIDStart + int64(resp.ProducerIDLen)}, nil
}
