package kafkaerr

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The numbers and texts are copied from released programs. A change here breaks these.
func TestAnyWordingKeepsWhatReleasesSearchFor(t *testing.T) {
	released := map[Reason]string{
		1: "delete topics, shorten their retention, or add space", 2: "queue is full", 3: "The limit on ",
		4: "was released with this receipt", 5: "is in flight", 6: "is done", 7: "there is no message",
		8: "Tiered Storage functionality is disabled", 9: "target replication factor", 10: "in exclusive use",
		11: "the connection is not encrypted",
	}
	for r, text := range released {
		if got := r.Mark(errors.New("other words")).Error(); got != "other words: "+text {
			t.Errorf("%v: %q", r, got)
		}
		if wording := "a " + text + " b"; r.Text(wording) != wording {
			t.Errorf("%v: %q", r, r.Text(wording))
		}
		for other, otherText := range released {
			if other != r && strings.Contains(text, otherText) {
				t.Errorf("the text of %v also shows %v", r, other)
			}
		}
	}
	if AwaitsMajority != "the node is starting, and waits for a majority of its cluster" ||
		!WithoutEffect("Kept for tools; x") || !WithoutEffect("Has no effect: x") || WithoutEffect("The size") {
		t.Error("a frozen text has changed")
	}
}

func TestMarkedErrorKeepsItsCode(t *testing.T) {
	err := fmt.Errorf("send: %w", DiskFull.Mark(kerr.KafkaStorageError))
	if !errors.Is(err, DiskFull) || !errors.Is(err, kerr.KafkaStorageError) || ReasonOf(err) != DiskFull {
		t.Errorf("%v has lost its reason or its code", err)
	}
	if errors.Is(err, QueueFull) || ReasonOf(kerr.KafkaStorageError) != NoReason {
		t.Error("an error has a reason that nobody gave it")
	}
}
