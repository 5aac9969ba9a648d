package peer_test

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"runtime"
	"testing"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

type blob []byte

func (b *blob) Fields(f *wire.Fields) { f.Rest((*[]byte)(b)) }

func TestACallAllocatesNoCopyOfItsRequest(t *testing.T) {
	const service, size = peer.Service[blob, peer.Empty](peer.Push), 1 << 20
	var network peertest.Network
	caller, callee := startBroker(&network, 1), startBroker(&network, 2)
	var got int
	peer.Handle(callee.Peers, service, func(_ context.Context, _ raft.NodeID, b blob) (peer.Empty, error) {
		got = len(b)
		return peer.Empty{}, nil
	})
	request, least := make(blob, size), uint64(math.MaxUint64)
	for i := range 20 { // a pool may lose its buffer at any time, so the best call counts
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := peer.Call(t.Context(), caller.Peers, 2, service, request[i:]); err != nil || got != size-i {
			t.Fatalf("%d of %d bytes have arrived: %v", got, size-i, err)
		}
		runtime.ReadMemStats(&after)
		least = min(least, after.TotalAlloc-before.TotalAlloc)
	}
	if least >= size/2 {
		t.Errorf("a call with %d bytes allocates %d", size, least)
	}
}

// A long poll is a small request that waits for seconds, and there may be thousands.
func TestASmallCallHoldsNoLargeBuffer(t *testing.T) {
	const service, size = peer.Service[blob, peer.Empty](peer.Push), 1 << 20
	var held int
	transport := capacityOf{held: &held}
	caller := peer.NewWithState(transport, peer.State{
		Process:    func(raft.NodeID) uint64 { return 0 },
		Leadership: func() raft.Leadership { return raft.Leadership{} },
		Version:    func() uint64 { return 0 },
	}, slog.New(slog.DiscardHandler))
	for range 5 { // a pool may lose its buffer at any time
		for _, n := range []int{size, 1} {
			_, err := peer.Call(t.Context(), caller, 2, service, make(blob, n))
			if !errors.Is(err, raft.ErrUnreachable) {
				t.Fatal(err)
			}
		}
		if held >= size {
			t.Fatalf("a call with one byte holds %d", held)
		}
	}
}

// capacityOf is a transport that notes the capacity of each payload.
type capacityOf struct {
	peer.Transport
	held *int
}

func (capacityOf) Node() raft.NodeID { return 1 }

func (c capacityOf) Call(_ context.Context, _ raft.NodeID, _ uint8, payload []byte) ([]byte, error) {
	*c.held = cap(payload)
	return nil, raft.ErrUnreachable
}
