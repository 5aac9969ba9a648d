// Package measure has the tools of the benchmarks: the cost of servers and clients, statistics over
// passes, and a description of the machine.
package measure

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"balsa/test/harness"
)

// Cost is processor time, disk writes and context switches, and the steal time beside them.
type Cost struct {
	Server, Client time.Duration
	Written        int64   // bytes that the machine's disks wrote
	Writes         int64   // and the number of their writes
	Switches       int64   // of the servers' threads, see harness.Switches
	Steal          float64 // of the whole machine, see Ticks.StealSince
}

// Meter measures the cost between Start and Stop.
type Meter struct {
	Since  time.Time
	pids   []int
	before Cost
	ticks  Ticks
}

// Start begins to measure servers, and this process, which is their client.
func Start(pids []int) (*Meter, error) {
	before, err := soFar(pids)
	return &Meter{Since: time.Now(), pids: pids, before: before, ticks: ReadTicks()}, err
}

// Stop returns the elapsed time and the cost.
func (m *Meter) Stop() (time.Duration, Cost, error) {
	took := time.Since(m.Since)
	now, err := soFar(m.pids)
	return took, Cost{
		Server: now.Server - m.before.Server, Client: now.Client - m.before.Client, Written: now.Written - m.before.Written,
		Writes: now.Writes - m.before.Writes, Switches: now.Switches - m.before.Switches,
		Steal: ReadTicks().StealSince(m.ticks),
	}, err
}

func soFar(pids []int) (Cost, error) {
	var c Cost
	var err error
	if c.Server, err = harness.CPUTime(pids...); err != nil {
		return c, err
	}
	if c.Switches, err = harness.Switches(pids...); err != nil {
		return c, err
	}
	if c.Written, c.Writes, err = harness.DiskWritten(); err != nil {
		return c, err
	}
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return c, fmt.Errorf("own processor time: %w", err)
	}
	c.Client = time.Duration(u.Utime.Nano() + u.Stime.Nano())
	return c, nil
}

// Payload returns random values, so that compression and deduplication gain nothing. The values are
// parts of one block.
func Payload() []byte {
	b := make([]byte, 8<<20)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := 0; i < len(b); i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rng.Uint64())
	}
	return b
}

// Sleep returns after d, or with an error when ctx ends before.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
