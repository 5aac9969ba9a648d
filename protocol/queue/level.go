package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/kafkaerr"
)

// The feature of a cluster whose brokers know long delays and Cancel: metadata.JobsLevel.
const (
	queueFeature = "queue.version"
	jobsLevel    = 3
)

// LevelError means that a cluster is below the needed level of its feature queue.version, and that the client
// cannot raise it: some brokers run an earlier release, or the client may not alter the cluster.
type LevelError struct {
	What string // needs the level
	Err  error  // why it was not raised

	level int16 // 0: jobsLevel
}

func (e *LevelError) Error() string {
	return fmt.Sprintf("%s needs level %d of the cluster's feature %s, which could not be raised: %v",
		e.What, cmp.Or(e.level, jobsLevel), queueFeature, e.Err)
}

// Unwrap returns the brokers' error.
func (e *LevelError) Unwrap() error { return e.Err }

// CheckDelay returns nil if the brokers will hold a message back for as long as d. A cluster from
// an earlier release delivers it after MaxDelay. CheckDelay raises the level of such a cluster if all
// its brokers are upgraded. Otherwise it returns a *LevelError. Send makes this check itself.
func (q *Queues) CheckDelay(ctx context.Context, d time.Duration) error {
	switch {
	case d > MaxFarDelay:
		return ErrTooFar
	case d > MaxDelay:
		return q.needLevel(ctx, jobsLevel, "a delay of more than 12 hours")
	}
	return nil
}

// needLevel returns nil if the cluster has a level. It raises the level if it can, as a config
// that needs the level does.
func (q *Queues) needLevel(ctx context.Context, level int16, what string) error {
	if q.level.Load() >= int32(level) { // a cluster cannot go back
		return nil
	}
	ok, err := hasLevel(ctx, level, q.client)
	if err == nil && !ok {
		err = q.raiseLevel(ctx, level, what)
	}
	if err == nil {
		q.level.Store(int32(level))
	}
	return err
}

func hasLevel(ctx context.Context, level int16, broker kmsg.Requestor) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "balsa-queue", "1"
	resp, err := request[*kmsg.ApiVersionsResponse](ctx, broker, req)
	if err != nil {
		return false, fmt.Errorf("ask for the features of the cluster: %w", err)
	}
	return slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == queueFeature && f.MaxVersionLevel >= level
	}), nil
}

func (q *Queues) raiseLevel(ctx context.Context, level int16, what string) error {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = queueFeature, level, 1 // an upgrade
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis, req.FeatureUpdates = int32(q.timeout().Milliseconds()), append(req.FeatureUpdates, update)
	resp, err := request[*kmsg.UpdateFeaturesResponse](ctx, q.client, req)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err == nil && len(resp.Results) > 0 {
		err = kafkaerr.FromCode(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	}
	if raised, _ := hasLevel(ctx, level, q.client); raised || err == nil { // another client may have gone higher
		err = q.awaitLevel(ctx, level)
	}
	if err != nil {
		return &LevelError{what, err, level}
	}
	return nil
}

// awaitLevel waits until all brokers know of the raised level, because each goes by its own metadata.
// It does not wait for a broker that fails: that one reads the metadata before it serves again.
func (q *Queues) awaitLevel(ctx context.Context, level int16) error {
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	resp, err := request[*kmsg.MetadataResponse](ctx, q.client, req)
	if err != nil {
		return err
	}
	for _, b := range resp.Brokers {
		for {
			if ok, err := hasLevel(ctx, level, q.broker(b.NodeID)); ok || err != nil || !timers.Sleep(ctx, retryPause) {
				break
			}
		}
	}
	return ctx.Err()
}
