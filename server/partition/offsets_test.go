package partition

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
)

// A compacted topic keeps the latest record of each key, so DeleteRecords is refused.
func TestDeleteRecordsOfCompactedTopic(t *testing.T) {
	for policy, want := range map[string]error{
		"compact": kerr.PolicyViolation, "compact,delete": nil, "delete": nil, "ack": nil, "": nil,
	} {
		f := newFixture(t, map[string]string{"cleanup.policy": policy})
		if _, err := f.produce(batchAt(t, batch.BuildOptions{}, "ab", 1000, 1000)); err != nil {
			t.Fatal(err)
		}
		if _, err := f.partition().DeleteRecords(context.Background(), 1); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", policy, err, want)
		}
	}
}

func TestEndOfTheUnknownEpoch(t *testing.T) {
	if epoch, end, err := newFixture(t, nil).partition().EpochEnd(-1, -1); epoch != -1 || end != -1 || err != nil {
		t.Errorf("epoch %d ends at %d: %v", epoch, end, err)
	}
}
