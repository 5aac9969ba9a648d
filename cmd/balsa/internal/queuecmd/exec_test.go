package queuecmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

func TestExecKeepsOrderInOneLog(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w := &worker{
		receiveCmd: &receiveCmd{Exec: strings.Repeat("echo out; echo err >&2;", 200)},
		std:        &cli.Streams{Out: file, Err: file}, commands: t.Context(), guards: make(guards, 1),
	}
	defer w.guards.stop()
	last, err := w.runCommand(queue.Message{Record: &kgo.Record{}})
	logged, _ := os.ReadFile(file.Name())
	if err != nil || last != "err" || string(logged) != strings.Repeat("out\nerr\n", 200) {
		t.Errorf("last line %q, %v, log %q", last, err, logged)
	}
}

// After a reset of offsets, one worker can get the same receipt twice.
func TestWorkerAcknowledgesOnlyItsLatestDelivery(t *testing.T) {
	var w worker
	earlier := queue.Message{Record: &kgo.Record{}, Receipt: queue.Receipt{Topic: "jobs", Delivery: 1}}
	w.latest.Store(earlier.Receipt, &kgo.Record{})
	if err := w.acknowledgeOne(t.Context(), earlier, acknowledgement{kind: queue.Accept}); !errors.Is(err, queue.ErrNotHeld) {
		t.Error(err)
	}
}

func TestRetryDelay(t *testing.T) {
	w := worker{receiveCmd: &receiveCmd{}}
	for deliveries, want := range map[int]time.Duration{1: time.Second, 2: 4 * time.Second, 4: 64 * time.Second, 6: 15 * time.Minute, 30_000: 15 * time.Minute} {
		if got := w.retryDelay(deliveries); got != want {
			t.Errorf("after %d deliveries: %v, want %v", deliveries, got, want)
		}
	}
	constant := cli.Period(0)
	w.NackDelay = &constant
	if got := w.retryDelay(3); got != 0 {
		t.Errorf("--nack-delay 0 waits %v", got)
	}
}
