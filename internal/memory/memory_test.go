package memory

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
)

func TestMaxReplicas(t *testing.T) {
	for memory, want := range map[int64]int{0: 0, 64 << 20: 1000, 4 << 30: 34952} {
		if got := MaxReplicas(memory); got != want {
			t.Errorf("%d bytes: %d, want %d", memory, got, want)
		}
	}
}

func TestFullBuffersFitTogether(t *testing.T) {
	buffers, _ := uses()
	for _, memory := range []int64{400 * mib, 800 * mib, 64 << 30} {
		sum := AMQPMessages.Of(memory) // the other direction
		for _, u := range buffers {
			sum += u.Of(memory)
		}
		if sum > memory {
			t.Errorf("the buffers take %d MiB of %d", sum/mib, memory/mib)
		}
	}
}

func TestManualHasEachUse(t *testing.T) {
	page, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	size := func(bytes int64) string {
		if bytes == 0 || bytes == math.MaxInt64 {
			return "-"
		}
		return fmt.Sprint(bytes/mib, " MiB")
	}
	buffers, single := uses()
	for _, u := range append(buffers, single...) {
		row := fmt.Sprintf("| %s | 1/%d | %s | %s |", u.Name, u.Fraction, size(u.Least), size(u.Full))
		if !strings.Contains(string(page), row) {
			t.Errorf("the manual lacks the row\n%s", row)
		}
	}
}

// uses returns the buffers and the limits on single things, in the order of the manual.
func uses() (buffers, single []Use) {
	return []Use{
		Requests, Compaction, PeerRequests, Journal, Deliveries, SQSRequests, AMQPMessages, Upload,
		AppendsAhead, OpenBatches, CompactedReads, OffsetsReads, ArchiveTables,
	}, []Use{LargestRequest, ConsolePage, InflatedBatch, UserState}
}
