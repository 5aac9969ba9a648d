package bucket

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing/iotest"
	"time"

	"balsa/internal/timers"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
	"balsa/test/sim/internal/plan"
)

// Client is a bucket as one process sees it. It implements store.Backend.
type Client struct {
	Bucket *Bucket
	Node   int32
	// Conditional says that the store has conditional writes.
	Conditional bool
	// Ended reports whether the process has ended. It may be nil.
	Ended func() bool
	// Observe is called before a listing, after the effect of a Put, and after a Get that ends before
	// its object does. It may block, and may be nil.
	Observe func(op storetest.Op, name string)
	// Changes is called when a Put or a Delete reaches the store. It may be nil.
	Changes func(op storetest.Op, name string)
}

// PutIfAbsent implements store.Backend.
func (c *Client) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	if !c.Conditional {
		return errors.ErrUnsupported
	}
	return c.upload(ctx, name, slices.Clone(content), c.Bucket.putIfAbsent, store.ErrExists)
}

func (c *Client) observe(op storetest.Op, name string) {
	if c.Observe != nil {
		c.Observe(op, name)
	}
}

func (c *Client) changes(op storetest.Op, name string) {
	if c.Changes != nil {
		c.Changes(op, name)
	}
}

func (c *Client) hit(kind plan.StepKind) *fault { return c.Bucket.hit(c.Node, kind) }

// travel takes the time of a request or of an answer.
func (c *Client) travel(ctx context.Context) error {
	took := (c.Bucket.latency + rand.N(c.Bucket.latency)) / 2
	if f := c.hit(plan.SlowStore); f != nil {
		took += rand.N(time.Duration(f.value)) / 2
	}
	if !timers.Sleep(ctx, took) {
		return ctx.Err()
	}
	if c.Ended != nil && c.Ended() {
		return errEnded
	}
	return nil
}

// send returns nil if a request reaches the store.
func (c *Client) send(ctx context.Context) error {
	if f := c.hit(plan.HangStore); f != nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.healed:
		}
		if rand.IntN(2) == 0 {
			return errNoAnswer
		}
	}
	if err := c.travel(ctx); err != nil {
		return err
	}
	if c.hit(plan.StoreOutage) != nil || c.hit(plan.FailStore) != nil {
		return errUnavailable
	}
	return nil
}

// answer returns the outcome of a request as the process learns it.
func (c *Client) answer(ctx context.Context, outcome error) error {
	if err := c.travel(ctx); err != nil {
		return err
	}
	if c.hit(plan.LoseStoreAnswers) != nil {
		return errNoAnswer
	}
	return outcome
}

// Put implements store.Store.
func (c *Client) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	data := make([]byte, size)
	if _, err := io.ReadFull(body, data); err != nil {
		return err
	}
	return c.upload(ctx, name, data, c.Bucket.put, nil)
}

// upload carries out a write. If put does not store the object, the outcome is refusal.
func (c *Client) upload(
	ctx context.Context, name string, data []byte, put func(context.Context, string, []byte) bool, refusal error,
) error {
	if err := c.send(ctx); err != nil {
		return err
	}
	c.changes(storetest.Put, name)
	if len(data) > 0 && c.hit(plan.ChangePuts) != nil {
		data[rand.N(len(data))] ^= 0xff
	}
	land := func() bool { return put(context.WithoutCancel(ctx), name, data) }
	if f := c.hit(plan.LatePuts); f != nil {
		time.AfterFunc(rand.N(time.Duration(f.value)), func() { land() })
		return errNoAnswer
	}
	var outcome error
	if c.hit(plan.DropPuts) == nil && !land() {
		outcome = refusal
	}
	c.observe(storetest.Put, name)
	return c.answer(ctx, outcome)
}

// Get implements store.Store.
func (c *Client) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	if err := c.send(ctx); err != nil {
		return nil, 0, err
	}
	body, size, err := c.Bucket.objects.Get(ctx, name, from, length)
	// Only the check of an upload reads a segment to its end in this way.
	if err == nil && length == store.ToEnd && isSegment(name) && c.hit(plan.ForgetPuts) != nil {
		c.Bucket.Lose(name)
	}
	failed := c.answer(ctx, err)
	if err == nil && failed != nil && size > from { // the connection breaks in the body
		some := io.LimitReader(body, rand.N(size-from))
		return io.NopCloser(io.MultiReader(some, iotest.ErrReader(failed))), size, nil
	}
	if failed != nil {
		return nil, 0, failed
	}
	if length != store.ToEnd && from+length < size {
		c.observe(storetest.Get, name)
	}
	return body, size, nil
}

func isSegment(name string) bool {
	_, ok := catalog.ParseObject(path.Base(name))
	return ok && strings.HasPrefix(name, catalog.Root)
}

// List implements store.Store.
func (c *Client) List(ctx context.Context, folder string) ([]string, error) {
	c.observe(storetest.List, folder)
	if err := c.send(ctx); err != nil {
		return nil, err
	}
	names, err := c.Bucket.objects.List(ctx, folder)
	if err := c.answer(ctx, err); err != nil {
		return nil, err
	}
	return names, nil
}

// Delete implements store.Store.
func (c *Client) Delete(ctx context.Context, name string) error {
	if err := c.send(ctx); err != nil {
		return err
	}
	c.changes(storetest.Delete, name)
	return c.answer(ctx, c.Bucket.objects.Delete(ctx, name))
}
