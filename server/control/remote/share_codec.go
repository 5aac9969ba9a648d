package remote

import (
	"fmt"
	"slices"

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
	shareReport // only from metadata.JobsLevel on
)

type shareRequest struct {
	op     shareOp
	group  string
	epoch  share.Epoch              // zero for requests that describe
	starts []coordinator.ShareStart // only shareAlter uses the offsets
}

// shareVersion is the version of both messages.
const shareVersion = 2

// Fields implements peer.Message.
func (r *shareRequest) Fields(f *peer.Fields) {
	f.Version(shareVersion)
	peer.Byte(f, &r.op)
	if r.op < shareInitialize || r.op > shareReport {
		f.Fail(fmt.Errorf("unknown operation %d", r.op))
	}
	f.Str(&r.group)
	peer.Int(f, &r.epoch.Shard)
	peer.Int(f, &r.epoch.Term)
	peer.Int(f, &r.epoch.Number)
	peer.List(f, &r.starts, 16+2, func(s *coordinator.ShareStart) {
		peer.ID(f, &s.Topic)
		peer.Int(f, &s.Partition)
		peer.Int(f, &s.Offset)
	})
}

// shareAnswer has the state of each partition of a request, in its order.
type shareAnswer []coordinator.ShareState

// Fields implements peer.Message.
func (a *shareAnswer) Fields(f *peer.Fields) {
	f.Version(shareVersion)
	peer.List(f, (*[]coordinator.ShareState)(a), 8, func(s *coordinator.ShareState) {
		peer.Error(f, &s.Err)
		peer.Int(f, &s.Start)
		peer.Int(f, &s.LeaderEpoch)
		peer.Int(f, &s.Lag)
		peer.Int(f, &s.InFlight)
		peer.Int(f, &s.Delayed)
		peer.Int(f, &s.DeadLettering)
		// Each range is sent as its distance from the end of the one before, and its length.
		next := share.Offset(s.Start)
		peer.List(f, &s.Decided, 2, func(r *share.Range) {
			gap, length := r.First-next, r.Last+1-r.First
			peer.Int(f, &gap)
			peer.Int(f, &length)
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
