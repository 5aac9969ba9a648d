package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/lifecycle"
)

const (
	// lifecyclePause is the least time between two reads of a versioned bucket's lifecycle rules.
	lifecyclePause = 10 * time.Minute
	// lifecycleTimeout limits that read, because a Delete waits for it.
	lifecycleTimeout = 2 * time.Second
)

// versions says whether a bucket keeps deleted objects for ever.
type versions struct {
	nextCheck atomic.Int64 // in ms since 1970
	kept      atomic.Bool
}

// checkVersions looks for a rule that expires old versions, if a delete has left one behind.
func (b *bucket) checkVersions(ctx context.Context) {
	now, due := time.Now(), b.versions.nextCheck.Load()
	if b.counters.deleteMarkers.Load() == 0 || now.UnixMilli() < due ||
		!b.versions.nextCheck.CompareAndSwap(due, now.Add(lifecyclePause).UnixMilli()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lifecycleTimeout)
	defer cancel()
	rules, err := b.client().GetBucketLifecycle(ctx, b.name)
	b.versions.kept.Store(err != nil || !slices.ContainsFunc(rules.Rules, b.expiresVersions))
}

// expiresVersions reports whether a rule removes all old versions of this store's objects.
func (b *bucket) expiresVersions(rule lifecycle.Rule) bool {
	filter, expiry := rule.RuleFilter, rule.NoncurrentVersionExpiration
	onlySome := !filter.Tag.IsEmpty() || !filter.And.IsEmpty() ||
		filter.ObjectSizeLessThan+filter.ObjectSizeGreaterThan > 0
	return rule.Status == "Enabled" && expiry.NoncurrentDays > 0 && expiry.NewerNoncurrentVersions == 0 && !onlySome &&
		strings.HasPrefix(b.prefix, rule.Prefix+filter.Prefix)
}

func (b *bucket) versionsNotice() string {
	if !b.versions.kept.Load() {
		return ""
	}
	return fmt.Sprintf("the bucket %s is versioned, so deleted objects stay readable and are billed: add a lifecycle "+
		"rule that expires noncurrent versions and expired delete markers. balsa sees that rule if it has the right "+
		"s3:GetLifecycleConfiguration", b.name)
}
