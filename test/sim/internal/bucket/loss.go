package bucket

import (
	"bytes"
	"context"
	"slices"
	"time"

	"balsa/server/platform/store"
)

// Lose removes objects without a request. putBack stores those again whose names are still free.
func (b *Bucket) Lose(names ...string) (putBack func()) {
	ctx, lost := context.Background(), map[string][]byte{}
	for _, name := range names {
		if data, err := store.ReadAll(ctx, b.objects, name, 1<<30); err == nil {
			b.objects.Lose(name)
			lost[name] = data
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range lost {
		b.lost[name] = true
	}
	if len(lost) > 0 {
		b.losses = append(b.losses, time.Since(b.began))
	}
	return func() {
		for name, data := range lost {
			b.putIfAbsent(ctx, name, data)
		}
	}
}

// putIfAbsent reports whether the name was free.
func (b *Bucket) putIfAbsent(ctx context.Context, name string, data []byte) bool {
	b.writing.Lock()
	defer b.writing.Unlock()
	if _, _, err := b.objects.Get(ctx, name, 0, 0); err == nil {
		return false
	}
	return b.objects.Put(ctx, name, bytes.NewReader(data), int64(len(data))) == nil
}

func (b *Bucket) put(ctx context.Context, name string, data []byte) bool {
	b.writing.Lock()
	defer b.writing.Unlock()
	return b.objects.Put(ctx, name, bytes.NewReader(data), int64(len(data))) == nil
}

// HasLost reports whether Lose has removed an object.
func (b *Bucket) HasLost(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lost[name]
}

// LossAges returns how long ago each loss happened.
func (b *Bucket) LossAges() []time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	ages := slices.Clone(b.losses)
	for i := range ages {
		ages[i] = time.Since(b.began) - ages[i]
	}
	return ages
}
