package archiver

import (
	"context"
	"strconv"
	"time"

	"balsa/protocol/rules/archiving"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/metadata"
)

// promotion returns the last promotion that an operator has ordered; zero if there is none.
func (a *Archiver) promotion() archiving.Promote {
	p, _ := archiving.ParsePromote(a.Resolver.BrokerValue(a.Machine.Image(), archiving.PromoteConfig))
	return p
}

// freezes returns the freezes that have neither ended, nor been lifted by an operator.
func (a *Archiver) freezes() lease.Freezes {
	running := a.lease.State().Freezes.After(time.Now().UnixMilli())
	if len(running) == 0 {
		return nil
	}
	confirmed, _ := strconv.ParseInt(a.Resolver.BrokerValue(a.Machine.Image(), archiving.ConfirmConfig), 10, 64)
	return running.After(confirmed)
}

// awaitRecovery returns when a recovery from a lost majority has ended the timeline of a claim, or when ctx
// ends. The revived groups will write other entries at indexes that the timeline has.
func (a *Archiver) awaitRecovery(ctx context.Context, claimed lease.Claim) {
	ended := func() bool {
		ordered := a.promotion()
		return ordered.IsRecovery() && ordered.Timeline > claimed.Timeline()
	}
	for ctx.Err() == nil && !ended() {
		a.awaitChange(ctx, time.Hour, ended)
	}
}

// promote begins a timeline, and returns the claim after that.
func (a *Archiver) promote(ctx context.Context, claimed lease.Claim, ordered archiving.Promote) (lease.Claim, error) {
	leases, _, err := lease.ReadAll(ctx, a.store)
	if err != nil {
		return claimed, err
	}
	began := max(time.Now().UnixMilli(), claimed.Promotion.Began+1)
	for _, l := range leases {
		if l.Backup != nil { // the original's clock may be ahead
			began = max(began, l.Backup.Last+1)
		}
	}
	keep, err := a.keep(ctx)
	if err != nil {
		return claimed, err
	}
	keep = max(keep, a.retention().Keep())
	// The operator abandons the topics that this cluster does not have. Their markers count only if
	// the timeline begins.
	image := a.Machine.Image()
	unknown := func(topic [16]byte) bool { return image.TopicByID(topic) == nil }
	if err := tier.MarkTopics(ctx, a.store, ordered.Timeline, unknown); err != nil {
		return claimed, err
	}
	claimed, err = claimed.Promote(ctx, a.store, lease.Promotion{
		Timeline: ordered.Timeline, ID: ordered.ID, Began: began,
		KeepUntil: max(began+keep.Milliseconds(), claimed.Promotion.KeepUntil),
	})
	if p := claimed.Promotion; err == nil && p.ID == ordered.ID {
		a.Logger.Warn("this cluster is promoted: the archive has a new timeline", "timeline", p.Timeline,
			"began", backup.FormatTime(p.Began), "abandoned segments are kept until", backup.FormatTime(p.KeepUntil))
	}
	return claimed, err
}

// orderedSnapshots returns the time up to which an operator has asked for new snapshots. An order
// from a clock that is ahead waits for its time.
func (a *Archiver) orderedSnapshots() int64 {
	upTo, err := strconv.ParseInt(a.Resolver.BrokerValue(a.Machine.Image(), archiving.SnapshotConfig), 10, 64)
	if err != nil || upTo > time.Now().UnixMilli() {
		return 0
	}
	return upTo
}

// followConfigs applies the rate of uploads until ctx ends.
func (a *Archiver) followConfigs(ctx context.Context) {
	for {
		image, changed := a.Machine.Watch()
		if rate, err := strconv.ParseFloat(a.Resolver.BrokerValue(image, metadata.ConfigUploadRate), 64); err == nil {
			a.pace.SetRate(rate)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}
