package remote

import (
	"fmt"
	"slices"

	"balsa/internal/wire"
	"balsa/server/coordinator"
	"balsa/server/node/peer"
	"balsa/server/queue/share"
)

const shareStatesService peer.Service[shareRequest, shareAnswer] = peer.ShareStates

// shareOp is the operation of a request.
type shareOp uint8

const (
	shareInitialize shareOp = iota + 1
	shareDelete
	shareAlter
	shareDescribe
	shareDescribeDecided
	shareAdd
	shareReport
)

type shareRequest struct {
	op     shareOp
	group  string
	epoch  share.Epoch              // zero for requests that describe
	starts []coordinator.ShareStart // only shareAlter uses the offsets
}

// shareVersion is the version of both messages.
const shareVersion = 2

// Fields implements wire.Message.
func (r *shareRequest) Fields(f *wire.Fields) {
	f.Version(shareVersion)
	wire.Byte(f, &r.op)
	if r.op < shareInitialize || r.op > shareReport {
		f.Fail(fmt.Errorf("unknown operation %d", r.op))
	}
	f.Str(&r.group)
	wire.Int(f, &r.epoch.Shard)
	wire.Int(f, &r.epoch.Term)
	wire.Int(f, &r.epoch.Number)
	wire.List(f, &r.starts, 16+2, func(s *coordinator.ShareStart) {
		wire.ID(f, &s.Topic)
		wire.Int(f, &s.Partition)
		wire.Int(f, &s.Offset)
	})
}

// shareAnswer has the state of each partition of a request, in its order.
type shareAnswer []coordinator.ShareState

// Fields implements wire.Message.
func (a *shareAnswer) Fields(f *wire.Fields) {
	f.Version(shareVersion)
	wire.List(f, (*[]coordinator.ShareState)(a), 8, func(s *coordinator.ShareState) {
		peer.Error(f, &s.Err)
		wire.Int(f, &s.Start)
		wire.Int(f, &s.LeaderEpoch)
		wire.Int(f, &s.Lag)
		wire.Int(f, &s.InFlight)
		wire.Int(f, &s.Delayed)
		wire.Int(f, &s.DeadLettering)
		// Each range is sent as its distance from the end of the one before, and its length.
		next := share.Offset(s.Start)
		wire.List(f, &s.Decided, 2, func(r *share.Range) {
			gap, length := r.First-next, r.Last+1-r.First
			wire.Int(f, &gap)
			wire.Int(f, &length)
			if f.Reading() {
				*r = share.Range{First: next + gap, Last: next + gap + length - 1}
			}
			next = r.Last + 1
		})
	})
	// Only the answer to shareReport goes on.
	if !f.Nothing(!slices.ContainsFunc(*a, func(s coordinator.ShareState) bool { return s.Report != "" })) {
		for i := range *a {
			f.Str(&(*a)[i].Report)
		}
	}
}
