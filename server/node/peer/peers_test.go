package peer_test

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// sample has a field of each kind.
type sample struct {
	flag   bool
	small  int8
	text   string
	epoch  int16
	offset int64
	count  uint64
	word   int32
	long   uint64
	id     [16]byte
	list   []int32
	rest   []byte
}

func (s *sample) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool(&s.flag)
	wire.Byte(f, &s.small)
	f.Str(&s.text)
	wire.Int(f, &s.epoch)
	wire.Int(f, &s.offset)
	wire.Uint(f, &s.count)
	wire.Fixed32(f, &s.word)
	wire.Fixed64(f, &s.long)
	wire.ID(f, &s.id)
	wire.List(f, &s.list, 1, func(n *int32) { wire.Int(f, n) })
	f.Rest(&s.rest)
}

var full = sample{true, -2, "text", -3, 1 << 40, 1 << 50, -4, 1 << 63, [16]byte{15: 1}, []int32{5, -6}, []byte("rest")}

const (
	samples peer.Service[sample, sample]      = peer.Quorum
	codes   peer.Service[sample, peer.Errors] = peer.Markers
	newer   peer.Service[peer.Empty, sample]  = peer.Requests
)

func TestCall(t *testing.T) {
	var network peertest.Network
	one, two := network.Node(1), network.Node(2)
	for _, p := range []*peer.Peers{one, two} {
		peer.Handle(p, samples, func(_ context.Context, from raft.NodeID, request sample) (sample, error) {
			if from != 1 || !reflect.DeepEqual(request, full) {
				t.Errorf("from node %d: %+v", from, request)
			}
			request.text = "answer"
			return request, nil
		})
	}
	want := full
	want.text = "answer"
	for _, to := range []raft.NodeID{1, 2} {
		if got, err := peer.Call(t.Context(), one, to, samples, full); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("node %d: %+v, %v", to, got, err)
		}
	}
	peer.Handle(two, codes, func(context.Context, raft.NodeID, sample) (peer.Errors, error) {
		return peer.Errors{nil, kerr.NotLeaderForPartition, errors.New("other")}, nil
	})
	got, err := peer.Call(t.Context(), one, 2, codes, full)
	if err != nil || len(got) != 3 || got[0] != nil || !errors.Is(got[1], kerr.NotLeaderForPartition) || !errors.Is(got[2], kerr.UnknownServerError) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestCallFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network peertest.Network
		one, two := network.Node(1), network.Node(2)
		var answer error
		peer.Handle(two, samples, func(ctx context.Context, _ raft.NodeID, _ sample) (sample, error) {
			if answer == nil {
				<-ctx.Done()
				return sample{}, ctx.Err()
			}
			return sample{}, answer
		})
		call := func(to raft.NodeID) error {
			_, err := peer.Call(t.Context(), one, to, samples, full)
			return err
		}
		if err := call(3); !errors.Is(err, raft.ErrUnreachable) {
			t.Errorf("a node without a connection: %v", err)
		}
		answer = raft.ErrNotLeader
		if err := call(2); !errors.Is(err, raft.ErrNotLeader) || !strings.Contains(err.Error(), "call Quorum of node 2") {
			t.Errorf("not the leader: %v", err)
		}
		answer = nil
		start := time.Now()
		if err := call(2); err == nil || time.Since(start) != 2*time.Second {
			t.Errorf("a node that hangs: %v after %v", err, time.Since(start))
		}
		if _, err := peer.Call(t.Context(), one, 2, newer, peer.Empty{}); !errors.Is(err, raft.ErrNoService) {
			t.Errorf("a node of an earlier release: %v", err)
		}
		outcomes := map[raft.NodeID]error{}
		peer.CallEach(
			t.Context(), one, []raft.NodeID{1, 2, 3}, newer, peer.Empty{},
			func(node raft.NodeID, _ sample, err error) {
				outcomes[node] = err
			},
		)
		if len(outcomes) != 2 || !errors.Is(outcomes[2], raft.ErrNoService) ||
			!errors.Is(outcomes[3], raft.ErrUnreachable) {
			t.Errorf("called %v", outcomes)
		}
	})
}

// Each message that ends early, and each one with bytes left, is refused.
func TestDecodeRefuses(t *testing.T) {
	var e peer.Errors
	b := peer.Encode(&peer.Errors{nil, kerr.NotLeaderForPartition})
	for n := range b {
		if err := peer.Decode(b[:n], &e); !errors.Is(err, peer.ErrMalformed) {
			t.Errorf("cut to %d bytes: %v", n, err)
		}
	}
	if err := peer.Decode(append(b, 0), &e); !errors.Is(err, peer.ErrMalformed) {
		t.Errorf("with a byte more: %v", err)
	}
	b[0] = 9
	if err := peer.Decode(b, &e); err == nil || !strings.Contains(err.Error(), "version 9, this node knows version 1") {
		t.Errorf("another version: %v", err)
	}
}
