// Package storetest has a store in memory whose requests can fail in every way, and the contract
// that all stores must keep. The store neither sleeps nor starts goroutines.
package storetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"balsa/server/platform/store"
)

// Op is a kind of request.
type Op string

// The kinds of requests.
const (
	Put    Op = "put"
	Get    Op = "get"
	List   Op = "list"
	Delete Op = "delete"
)

// Fault says how one request goes wrong. The zero Fault lets it succeed.
type Fault struct {
	// Before fails the request before it has an effect.
	Before error
	// After fails the request after its effect. The body of a Get fails after half of its bytes.
	After error
	// Drop confirms a Put or a Delete, but changes nothing.
	Drop bool
	// Change gets a copy of the bytes of a Put, and returns the bytes to store. For a Get it gets
	// a copy of the object, and returns the object to read from.
	Change func(data []byte) []byte
}

// Memory is a store.Store in memory. All methods may be called concurrently.
type Memory struct {
	mu        sync.Mutex        // guards all fields
	objects   map[string][]byte // the bytes never change
	intercept func(Op, string) Fault
	// unconditional makes PutIfAbsent unsupported.
	unconditional bool
}

var _ store.Backend = (*Memory)(nil)

// New returns an empty store.
func New() *Memory { return &Memory{objects: map[string][]byte{}} }

// Intercept lets f decide about each later request; nil ends that. f runs in the goroutine of the
// request and without a lock, so it may block or use the store. A request fails if its context
// has ended before f is called. It still takes effect if the context ends while f blocks, as a
// request does that is on its way.
func (m *Memory) Intercept(f func(op Op, name string) Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intercept = f
}

// Names returns the sorted names of all objects.
func (m *Memory) Names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.objects))
}

// Set stores an object without a request.
func (m *Memory) Set(name string, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name] = data
}

// Lose removes an object without a request.
func (m *Memory) Lose(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
}

// Damage inverts the byte of an object at pos. A negative pos counts from the end. It panics if
// there is no such byte, because the test would silently damage nothing.
func (m *Memory) Damage(name string, pos int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data := slices.Clone(m.objects[name])
	if pos < 0 {
		pos += int64(len(data))
	}
	if pos < 0 || pos >= int64(len(data)) {
		panic(fmt.Sprintf("storetest: %s has %d bytes, so it has no byte %d", name, len(data), pos))
	}
	data[pos] ^= 0xff
	m.objects[name] = data
}

func (m *Memory) begin(ctx context.Context, op Op, name string) (Fault, error) {
	if err := ctx.Err(); err != nil {
		return Fault{}, err
	}
	m.mu.Lock()
	intercept := m.intercept
	m.mu.Unlock()
	if intercept == nil {
		return Fault{}, nil
	}
	fault := intercept(op, name)
	return fault, fault.Before
}

// Put implements store.Store.
func (m *Memory) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	fault, err := m.begin(ctx, Put, name)
	if err != nil {
		return err
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(body, data); err != nil {
		return fmt.Errorf("put %s: read the body: %w", name, err)
	}
	if fault.Change != nil {
		data = fault.Change(data)
	}
	if !fault.Drop {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.objects[name] = data
	}
	return fault.After
}

// SetConditional switches conditional writes on or off. A new store has them.
func (m *Memory) SetConditional(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unconditional = !on
}

// PutIfAbsent implements store.Backend. Intercept sees it as a Put.
func (m *Memory) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	m.mu.Lock()
	unconditional := m.unconditional
	m.mu.Unlock()
	if unconditional {
		return errors.ErrUnsupported
	}
	fault, err := m.begin(ctx, Put, name)
	if err != nil {
		return err
	}
	data := slices.Clone(content)
	if fault.Change != nil {
		data = fault.Change(data)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, taken := m.objects[name]; taken {
		return cmp.Or(fault.After, fmt.Errorf("put %s: %w", name, store.ErrExists))
	}
	if !fault.Drop {
		m.objects[name] = data
	}
	return fault.After
}

// Get implements store.Store.
func (m *Memory) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	fault, err := m.begin(ctx, Get, name)
	if err != nil {
		return nil, 0, err
	}
	m.mu.Lock()
	data, found := m.objects[name]
	m.mu.Unlock()
	if !found {
		return nil, 0, fmt.Errorf("get %s: %w", name, store.ErrNotFound)
	}
	if fault.Change != nil {
		data = fault.Change(slices.Clone(data))
	}
	size := int64(len(data))
	if data = data[min(from, size):]; length != store.ToEnd {
		data = data[:min(length, int64(len(data)))]
	}
	if fault.After != nil {
		return io.NopCloser(io.MultiReader(bytes.NewReader(data[:len(data)/2]), failing{fault.After})), size, nil
	}
	return io.NopCloser(bytes.NewReader(data)), size, nil
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// List implements store.Store.
func (m *Memory) List(ctx context.Context, folder string) ([]string, error) {
	fault, err := m.begin(ctx, List, folder)
	if err != nil {
		return nil, err
	}
	if fault.After != nil {
		return nil, fault.After
	}
	if folder != "" {
		folder = strings.TrimSuffix(folder, "/") + "/"
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	names := map[string]bool{}
	for name := range m.objects {
		if rest, ok := strings.CutPrefix(name, folder); ok {
			if slash := strings.IndexByte(rest, '/'); slash >= 0 {
				rest = rest[:slash+1]
			}
			names[rest] = true
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// Delete implements store.Store.
func (m *Memory) Delete(ctx context.Context, name string) error {
	fault, err := m.begin(ctx, Delete, name)
	if err != nil {
		return err
	}
	if !fault.Drop {
		m.Lose(name)
	}
	return fault.After
}
