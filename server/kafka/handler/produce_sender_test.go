package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A partition needs the producer's rights to mark records that pose as dead letters of other topics.
func TestPartitionGetsTheRightsOfTheProducer(t *testing.T) {
	w := newWorld(t)
	w.allow("t", "own")
	ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0))
	if from := w.replica(idT, 0).sender; from.Client != "test" || !from.MayWrite("own") || from.MayWrite("foreign") {
		t.Errorf("the sender is %+v, want client test with its rights", from)
	}
}
