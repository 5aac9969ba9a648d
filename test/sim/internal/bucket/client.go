package bucket

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing/iotest"
	"time"

	"balsa/internal/archive/store"
	"balsa/internal/archive/store/storetest"
	"balsa/internal/timers"
	"balsa/test/sim/internal/plan"
)

// Client is a bucket as one process sees it. It implements store.Store.
type Client struct {
	Bucket *Bucket
	Node   int32
	// Ended reports whether the process has ended. It may be nil.
	Ended func() bool
	// Observe is called before a listing, after the effect of a Put, and after a Get that ends before
	// its object does. It may block, and may be nil.
	Observe func(op storetest.Op, name string)
}

func (c *Client) observe(op storetest.Op, name string) {
	if c.Observe != nil {
		c.Observe(op, name)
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
	if err := c.send(ctx); err != nil {
		return err
	}
	if size > 0 && c.hit(plan.ChangePuts) != nil {
		data[rand.N(size)] ^= 0xff
	}
	objects, background := c.Bucket.objects, context.WithoutCancel(ctx)
	land := func() { _ = objects.Put(background, name, bytes.NewReader(data), size) } // it has no faults
	if f := c.hit(plan.LatePuts); f != nil {
		time.AfterFunc(rand.N(time.Duration(f.value)), land)
		return errNoAnswer
	}
	if c.hit(plan.DropPuts) == nil {
		land()
	}
	c.observe(storetest.Put, name)
	return c.answer(ctx, nil)
}

// Get implements store.Store.
func (c *Client) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	if err := c.send(ctx); err != nil {
		return nil, 0, err
	}
	body, size, err := c.Bucket.objects.Get(ctx, name, from, length)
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
	return c.answer(ctx, c.Bucket.objects.Delete(ctx, name))
}
