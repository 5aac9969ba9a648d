package routing

import (
	"testing"

	"balsa/internal/wire"
)

func TestSparedQueue(t *testing.T) {
	declared, consumer := &Queue{Name: named("q"), AutoDelete: true}, &Consumer{Queue: named("q")}
	for name, c := range map[string]struct {
		then  func(*world)
		stays bool
	}{
		"nothing":       {then: func(*world) {}},
		"a declaration": {func(w *world) { w.do(Declare, declared) }, true},
		"a consumer":    {func(w *world) { w.do(Declare, consumer) }, true},
		"a consumer that has left": {func(w *world) {
			w.Version++
			w.do(Declare, consumer)
			w.do(Leave, consumer)
		}, true},
	} {
		w := newWorld(t)
		w.do(Declare, declared, consumer)
		w.do(Leave, consumer)
		read := new(Queue)
		if err := wire.Decode(wire.Append(nil, w.Queue("q")), read); err != nil || !read.Spared {
			t.Fatalf("got %+v, %v", read, err)
		}
		c.then(w)
		if w.do(Expire, read); w.Queue("q") != nil != c.stays {
			t.Errorf("after %s: got %+v", name, w.Queue("q"))
		}
	}
}
