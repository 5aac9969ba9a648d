package txn

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/rules/bounds"
)

func TestOneUserLeavesRoomForIDs(t *testing.T) {
	h := newHarness(t)
	userOf := func(_ bounds.Resource, name string) string { return name[:1] }
	h.bounds = bounds.New(bounds.Config{
		Percent: 1, UserOf: userOf, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	h.lead()
	fresh := producer{noID, noEpoch}
	var err error
	n := 0
	for ; err == nil && n < 300; n++ {
		_, err = h.initProducer(fmt.Sprintf("a-%01000d", n), fresh)
	}
	if n < 150 || !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("after %d ids: %v", n, err)
	}
	if _, err := h.initProducer(fmt.Sprintf("b-%01000d", 0), fresh); err != nil {
		t.Errorf("another user: %v", err)
	}
	known := fmt.Sprintf("a-%01000d", 0)
	p, err := h.initProducer(known, fresh)
	var partitions []Partition
	for i := range int32(1000) {
		partitions = append(partitions, topic("t", i))
	}
	if err := errors.Join(err, h.add(known, p, partitions[:freePartitions]...)); err != nil {
		t.Errorf("a known id: %v", err)
	}
	if err := h.add(known, p, partitions...); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a large transaction: %v", err)
	}
}
