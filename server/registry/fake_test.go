package registry

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/registering"
	"balsa/server/access"
	"balsa/server/metadata"
)

// fakeLog is a cluster with only the registry's topic. Each batch has one record.
type fakeLog struct {
	nonces atomic.Uint64

	mu      sync.Mutex // guards all below
	image   *metadata.Image
	batches []batch.Batch
	epoch   int32
	// fault runs for each request. With before, the request has no effect; with after, its answer is lost.
	fault func(kmsg.Request) (before, after error)
}

func newFakeLog() *fakeLog {
	image := metadata.NewImage()
	image.ClusterID = "first"
	return &fakeLog{image: image, epoch: 1}
}

// edit changes the log under its lock.
func (l *fakeLog) edit(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
}

// node returns the registry of a further node. It has no loop, so it reads only for its calls.
func (l *fakeLog) node() *Registry {
	return New(Config{
		Listens: true, Client: l, Logger: slog.New(slog.DiscardHandler),
		Now: time.Now, Random: func() uint64 { return l.nonces.Add(1)*10_000_000 + 7 },
		Image: func() (image *metadata.Image) {
			l.edit(func() { image = l.image })
			return image
		},
		Confirm: func(context.Context) error { return nil },
		Rights:  func(access.Caller) *access.Rights { return nil },
	})
}

func (l *fakeLog) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	var fault func(kmsg.Request) (before, after error)
	var before, after error
	if l.edit(func() { fault = l.fault }); fault != nil {
		before, after = fault(req)
	}
	if before != nil {
		return nil, before
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.answer(req), after
}

func (l *fakeLog) answer(request kmsg.Request) kmsg.Response {
	end := int64(len(l.batches))
	switch req := request.(type) {
	case *kmsg.CreateTopicsRequest:
		l.image = new(*l.image)
		l.image.SetTopic(&metadata.Topic{
			ID: metadata.TopicID{1}, Name: registering.Topic, Configs: registering.Configs(),
		})
	case *kmsg.ListOffsetsRequest:
		p := []kmsg.ListOffsetsResponseTopicPartition{{Offset: end, LeaderEpoch: l.epoch}}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: p}}}
	case *kmsg.ProduceRequest:
		l.append(req.Topics[0].Partitions[0].Records)
		p := []kmsg.ProduceResponseTopicPartition{{BaseOffset: end}}
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: p}}}
	case *kmsg.FetchRequest:
		asked, p := req.Topics[0].Partitions[0], kmsg.NewFetchResponseTopicPartition()
		switch from := asked.FetchOffset; {
		case from > end:
			p.ErrorCode = kerr.OffsetOutOfRange.Code
		case from > 0 && int32(l.batches[from-1].Header().Epoch) != asked.LastFetchedEpoch:
			p.DivergingEpoch.Epoch = 0
		default:
			p.RecordBatches = slices.Concat(l.batches[from:min(from+3, end)]...)
		}
		partitions := []kmsg.FetchResponseTopicPartition{p}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: partitions}}}
	}
	return request.ResponseKind()
}

func (l *fakeLog) append(b batch.Batch) {
	b.Stamp(log.Offset(len(l.batches)), log.Epoch(l.epoch))
	l.batches = append(l.batches, b)
}

// ask returns the status and the body of a call's answer.
func ask(ctx context.Context, r *Registry, method, target, body string) string {
	u, _ := url.ParseRequestURI(target)
	answer := r.answer(ctx, &call{method: method, body: []byte(body), modern: u.Query().Has("modern")}, u)
	return fmt.Sprint(answer.Status, " ", string(answer.Body))
}

// numbered returns the body of the nth of some compatible schemas.
func numbered(n int) string {
	return `{"schema":` + strconv.Quote(fmt.Sprintf(`{"type":"int","n":%d}`, n)) + `}`
}

func register(tb testing.TB, r *Registry, subject string, n int) string {
	return ask(tb.Context(), r, http.MethodPost, "/subjects/"+subject+"/versions", numbered(n))
}
