package lease

import (
	"context"
	"encoding/json/v2"
	"fmt"

	"balsa/server/platform/store"
)

// LeasesFolder has the leases of the nodes, and the tokens that decide races for a lease or a
// timeline.
const LeasesFolder = "leases"

// Promotion is an operator's decision that a copy of the cluster goes on in a new timeline.
type Promotion struct {
	Timeline int    `json:"timeline"`
	ID       string `json:"id"`    // random; the promoted cluster has it in its metadata
	Began    int64  `json:"began"` // ms since 1970; later than all points of earlier timelines
	// KeepUntil is the time before which no segment is deleted, because an abandoned timeline may
	// need it. It is in ms since 1970.
	KeepUntil int64 `json:"keep_until"`
}

// Timeline returns the number of the present timeline. The first is 1.
func (c Claim) Timeline() int { return max(c.Promotion.Timeline, 1) }

// ID identifies the archive together with its timeline.
func (c Claim) ID() uint64 { return uint64(c.Timeline()-1)<<32 | uint64(c.Archive) }

// Promote begins a timeline, and returns the new claim. Of several promotions with one number the
// first wins, so the claim may have another's.
func (c Claim) Promote(ctx context.Context, s *store.Opened, p Promotion) (Claim, error) {
	c.Version, c.Promotion = timelineVersion, p
	token := fmt.Sprintf("%s/timeline-%d-%d.json", LeasesFolder, p.Timeline, c.Archive)
	won, err := createOnce(ctx, s, token, c.content())
	if err != nil {
		return c, err
	}
	var winner Claim
	if err := json.Unmarshal(won, &winner); err != nil || winner.Promotion.Timeline != p.Timeline {
		return c, fmt.Errorf("%w: delete %s, and the promotion is tried again", store.ErrDamaged, token)
	}
	// Without conditional writes, a token that lands late replaces the winner's. The claim then decides.
	switch stored, err := ReadClaim(ctx, s); {
	case err != nil && !isClaimLost(err):
		return c, err
	case stored.Archive == c.Archive && stored.Timeline() >= p.Timeline:
		return stored, nil
	}
	c.Promotion = winner.Promotion // the winner may have crashed before it wrote the claim
	return c, c.Write(ctx, s)
}
