package recordcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
)

// consumeLoop polls and prints.
type consumeLoop struct {
	client      *kgo.Client
	out         io.Writer
	print       Printer
	progress    *readProgress
	stalls      stalls
	outage      *outage
	group       bool
	follow      bool
	left        int64         // records still to print; negative: no limit
	idleTimeout time.Duration // the longest wait for a record before the end; 0: no limit

	batch int       // the most records of one poll
	pipe  *cli.Pipe // out, if it is a pipe and a group reads; otherwise nil

	chunk    bytes.Buffer // printed, and not written yet
	written  int64        // bytes
	unmarked []printed    // of a group: the records that are still in chunk or in the pipe
}

// printed is a record with the end of its bytes in the output.
type printed struct {
	record *kgo.Record
	end    int64
}

const (
	// chunkSize is the number of bytes that are written at once. If a write fails, the next member of the
	// group gets all records of that chunk again.
	chunkSize = 32 << 10
	maxBatch  = 10_000
	// batchTime is how long the reader of a pipe should need for one poll, because a rebalance waits for it.
	batchTime = time.Second
)

// errOutput marks an error of the output, as opposed to one of a connection.
var errOutput = errors.New("write output")

// pollPause limits the wait for records when reading to the end. After a rebalance this member may
// have no partition left to read, and no new record would end the wait.
const pollPause = 200 * time.Millisecond

func (l *consumeLoop) run(ctx context.Context) error {
	active := time.Now()
	for {
		if !l.follow && l.progress.done() {
			return nil
		}
		if l.left == 0 {
			return nil
		}
		batch := l.batch
		if l.left > 0 {
			batch = int(min(l.left, int64(batch)))
		}
		began := time.Now()
		fetches := l.poll(ctx, batch)
		took := time.Since(began)
		err := l.handle(ctx, fetches)
		if l.pipe != nil {
			err = cmp.Or(err, l.drain(ctx, fetches.NumRecords(), began.Add(took)))
		}
		if l.group {
			l.client.AllowRebalance()
		}
		if err != nil {
			return err
		}
		if l.follow {
			l.progress.follow(fetches)
		}
		l.stalls.polled(ctx, took)
		if fetches.NumRecords() > 0 {
			l.outage.noteAnswer()
		} else if err := l.outage.check(ctx); err != nil && !l.follow {
			return err
		}
		if l.follow || !fetches.Empty() || l.progress.skipGaps(ctx, l.client) {
			active = time.Now()
		} else if l.idleTimeout > 0 && time.Since(active) > l.idleTimeout {
			if l.stalls.look(ctx); l.stalls.stalled != nil {
				return fmt.Errorf("no record came for %s: %w", human.Roughly(l.idleTimeout), l.stalls.stalled)
			}
			return cli.Failf("see `balsa cluster status`", "no record came for %s", human.Roughly(l.idleTimeout))
		}
	}
}

func (l *consumeLoop) poll(ctx context.Context, batch int) kgo.Fetches {
	pause := pollPause
	if l.follow {
		pause = stallTime
	}
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	return l.client.PollRecords(ctx, batch)
}

// rejoins says whether an error only means that the member has lost contact with its group. The client
// joins again by itself.
func rejoins(err error) bool {
	if _, ok := errors.AsType[*kgo.ErrGroupSession](err); !ok {
		return false
	}
	code, answered := errors.AsType[*kerr.Error](err)
	return !answered || code.Retriable || code == kerr.UnknownMemberID || code == kerr.IllegalGeneration
}

func (l *consumeLoop) handle(ctx context.Context, fetches kgo.Fetches) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var failed error
	fetches.EachError(func(topic string, partition int32, err error) {
		switch {
		case failed != nil, errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		case l.follow && rejoins(err):
		default:
			failed = fmt.Errorf("read %s/%d: %w", topic, partition, err)
		}
	})
	if failed != nil {
		return failed
	}
	for records := fetches.RecordIter(); !records.Done(); {
		record := records.Next()
		// When reading to the end, records that were produced after the start are not printed. So
		// the command ends even if a producer is faster than it.
		if !l.progress.advance(record) {
			continue
		}
		if err := l.add(record); err != nil {
			return err
		}
		if l.chunk.Len() >= chunkSize {
			if err := cmp.Or(l.write(), ctx.Err()); err != nil {
				return err
			}
		}
	}
	return l.write()
}

// add prints a record into the chunk. A transaction marker is not printed, but committed.
func (l *consumeLoop) add(record *kgo.Record) error {
	if !record.Attrs.IsControl() {
		if l.left > 0 {
			l.left--
		}
		if err := l.print(&l.chunk, record); err != nil {
			return err
		}
	}
	if l.group {
		l.unmarked = append(l.unmarked, printed{record, l.written + int64(l.chunk.Len())})
	}
	return nil
}

// write writes the chunk. Only then may the group commit its records.
func (l *consumeLoop) write() error {
	n, err := l.chunk.WriteTo(l.out)
	if err != nil {
		return fmt.Errorf("%w: %w", errOutput, err)
	}
	if l.written += n; l.pipe != nil {
		l.mark(l.pipe.Taken())
	} else {
		l.mark(l.written)
	}
	return nil
}

// mark lets the group commit the records within the first bytes of the output.
func (l *consumeLoop) mark(bytes int64) {
	var taken []*kgo.Record
	for len(l.unmarked) > 0 && l.unmarked[0].end <= bytes {
		taken, l.unmarked = append(taken, l.unmarked[0].record), l.unmarked[1:]
	}
	if len(taken) > 0 {
		l.client.MarkCommitRecords(taken...)
	}
}

// drain waits until the pipe's reader has taken the records of a poll that ended at a time. The polls
// begin with one record, and grow while the reader keeps up. So a slow reader does not hold up a
// rebalance, and one that buffers its input holds few records when it fails.
func (l *consumeLoop) drain(ctx context.Context, records int, polled time.Time) error {
	switch err := l.pipe.Drain(ctx, l.mark); {
	case errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%w: %w", errOutput, err)
	case err != nil:
		return err
	case time.Since(polled) > batchTime:
		l.batch = max(records/2, 1)
	case records == l.batch:
		l.batch = min(2*l.batch, maxBatch)
	}
	return nil
}

// readProgress has the next offset and the end of each partition that is being read. In a group
// these partitions change.
type readProgress struct {
	mu     sync.Mutex // guards all below; callbacks of the group run in their own goroutine
	ends   map[string]map[int32]int64
	starts map[string]map[int32]int64 // by --from; a commit of the group overrides them
	next   map[string]map[int32]int64 // of the partitions that this process reads; -1 until known
	joined bool
}

// newReadProgress returns a readProgress without partitions.
func newReadProgress() *readProgress { return &readProgress{next: map[string]map[int32]int64{}} }

func (p *readProgress) assign(topic string, partition int32, at int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next[topic] == nil {
		p.next[topic] = map[int32]int64{}
	}
	p.next[topic][partition] = at
}

// join ends the first assignment. Before that, a reader cannot be done.
func (p *readProgress) join() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.joined = true
}

// assigned is the group's callback for new partitions. It reads the committed offsets, because a
// partition that the group has already read to its end delivers no record that would show it.
func (p *readProgress) assigned(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	if p.ends == nil {
		return
	}
	group, _ := client.OptValue(kgo.ConsumerGroup).(string)
	committed, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	for topic, list := range partitions {
		for _, partition := range list {
			at := p.starts[topic][partition]
			if commit, ok := committed.Lookup(topic, partition); err != nil || commit.Err != nil {
				at = -1
			} else if ok && commit.At >= 0 {
				at = commit.At
			}
			p.assign(topic, partition, at)
		}
	}
	p.join()
}

func (p *readProgress) lost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, list := range partitions {
		for _, partition := range list {
			delete(p.next[topic], partition)
		}
	}
}

// advance moves the next offset behind the record, and says whether the record lies before the end.
func (p *readProgress) advance(record *kgo.Record) bool {
	if p.ends == nil {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if partitions, ok := p.next[record.Topic]; ok {
		partitions[record.Partition] = record.Offset + 1
	}
	return record.Offset < p.ends[record.Topic][record.Partition]
}

// done says whether every partition of this process is read to its end.
func (p *readProgress) done() bool {
	p.mu.Lock()
	joined := p.joined
	p.mu.Unlock()
	return joined && len(p.unread()) == 0
}
