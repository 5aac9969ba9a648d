//go:build queue

package queue

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"balsa/test/harness"
)

// slot is the place of one worker.
type slot struct {
	*harness.Process
	worker int // number of the process, counted from 0 over all slots
	tail   *Tail
	last   int64     // time of its last journal entry
	wakes  time.Time // when it has to go on, if it is paused
}

// workerPool has the workers and their journals. Only one goroutine uses it.
type workerPool struct {
	s        *suite
	binary   string
	client   func(slot int) []string // the worker's flags that say how it reaches the queue
	slots    []*slot
	started  int
	recorder *Recorder
	count    map[string]int // faults by kind, also those that workers cause themselves
}

// startWorkers starts n workers.
func (s *suite) startWorkers(n int, r *Recorder, client func(slot int) []string) *workerPool {
	s.Helper()
	binary, err := harness.BuildPackage(s.Dir, "worker", "./test/queue/worker")
	s.Must(err)
	f := &workerPool{s: s, binary: binary, client: client, recorder: r, count: map[string]int{}}
	for range n {
		f.slots = append(f.slots, &slot{})
	}
	for i := range f.slots {
		f.fill(i)
	}
	return f
}

// shareConsumer returns the flags of a member of the group. Every third worker acquires whole batches
// of records. Its client buffers the records that it has not polled yet.
func (s *suite) shareConsumer(slot int) []string {
	return []string{"-brokers", strings.Join(s.Brokers, ","), "-group", group, "-topic", topic, fmt.Sprintf("-strict=%t", slot%3 != 0)}
}

// fill starts a new process in slot i.
func (f *workerPool) fill(i int) {
	f.s.Helper()
	sl, n := f.slots[i], f.started
	f.started++
	journal := filepath.Join(f.s.Dir, fmt.Sprintf("journal-%d", n))
	sl.worker, sl.tail, sl.last, sl.wakes = n, NewTail(journal), 0, time.Time{}
	sl.Process = &harness.Process{
		Name: fmt.Sprintf("worker %d", n),
		Log:  filepath.Join(f.s.Dir, fmt.Sprintf("worker-%d.log", i)),
		Argv: append([]string{
			f.binary, "-journal", journal, "-lock", lockTime.String(), "-seed", fmt.Sprint(*seed), "-batch", fmt.Sprint(5 + i%4*10),
		}, f.client(i)...),
	}
	f.s.Spawn(sl.Process)
}

// supervise reads the journals, wakes up paused workers, and replaces workers that have ended.
func (f *workerPool) supervise() {
	f.s.Helper()
	for i, sl := range f.slots {
		running := sl.Running() // read before the journal, so that the journal is complete if the worker has ended
		f.read(sl)
		switch {
		case !running:
			f.count[endOf(sl)]++
			f.recorder.Disconnected(sl.worker, sl.last)
			f.fill(i)
		case !sl.wakes.IsZero() && time.Now().After(sl.wakes):
			sl.wakes = time.Time{}
			f.s.Must(sl.Signal(syscall.SIGCONT))
		}
	}
}

// endOf describes how a worker ended that nobody killed.
func endOf(sl *slot) string {
	if harness.KilledBy(sl.Stop(0), syscall.SIGKILL) {
		return "worker died"
	}
	return "worker gave up"
}

func (f *workerPool) read(sl *slot) {
	f.s.Helper()
	f.s.Must(sl.tail.Next(func(e Entry) {
		sl.last = e.At
		f.s.Must(f.recorder.Entry(sl.worker, e))
	}))
}

// disturb kills a worker, or pauses it for longer than its locks last. It chooses the kind that has
// happened less often, so that a short run has both.
func (f *workerPool) disturb() {
	f.s.Helper()
	i := f.s.Rand.IntN(len(f.slots))
	sl := f.slots[i]
	if !sl.Running() || !sl.wakes.IsZero() {
		return
	}
	if f.count["worker paused"] < f.count["worker killed"] {
		if err := sl.Signal(syscall.SIGSTOP); err == nil {
			sl.wakes = time.Now().Add(lockTime + f.s.Random(lockTime))
			f.count["worker paused"]++
		}
		return
	}
	at := time.Now().UnixNano()
	if err := sl.Kill(); err != nil {
		return // it has just ended by itself; supervise replaces it
	}
	f.read(sl)
	f.recorder.Disconnected(sl.worker, at)
	f.count["worker killed"]++
	f.fill(i)
}

// stop stops the workers.
func (f *workerPool) stop() {
	f.s.Helper()
	for _, sl := range f.slots {
		if !sl.wakes.IsZero() {
			f.s.Must(sl.Signal(syscall.SIGCONT))
		}
		if sl.Running() {
			f.s.Dismiss(sl.Process)
		}
		f.read(sl)
	}
}
