package archiver

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/catalog"
	"balsa/internal/archive/claim"
	"balsa/internal/archive/health"
	"balsa/internal/archive/store"
	"balsa/internal/timers"
	"balsa/server/cluster"
)

const (
	// claimInterval is how often a working node reads the claim again. A folder may have been
	// unmounted.
	claimInterval = 10 * time.Second
	// A node without the claim tries again after firstPause, then more and more seldom.
	firstPause, longestPause = 100 * time.Millisecond, 5 * time.Second
)

var errUnclaimed = errors.New("the cluster has not begun to use the archive: its controller has no setting archive, or cannot reach the store")

// AwaitStart returns an error if the settings of the archive are new and wrong. A node whose
// settings have worked before always starts, and so does one whose store does not answer in time.
// The records on its disk do not depend on the archive.
func (a *Archiver) AwaitStart(ctx context.Context, patience time.Duration) error {
	if a == nil {
		return nil
	}
	proven := a.isProven()
	select {
	case err := <-a.started:
		if err != nil && !proven {
			return fmt.Errorf("archive: %w", err)
		}
	case <-time.After(patience):
	case <-ctx.Done():
	}
	return nil
}

// awaitClaim returns the archive's claim when it is this cluster's. ok is false if ctx has ended.
func (a *Archiver) awaitClaim(ctx context.Context, c Cluster) (claimed claim.Claim, ok bool) {
	if a.isProven() {
		a.tellStart(nil)
	}
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		claimed, err := a.claim(ctx, c)
		if err == nil {
			err = claim.Start(ctx, a.store)
		}
		if err == nil || errors.Is(err, store.ErrSettings) {
			a.tellStart(err)
		}
		if !errors.Is(err, errUnclaimed) || pause == longestPause {
			a.health.Report(health.Open, "", err)
		}
		if err == nil {
			a.noteProven()
			a.Logger.Info("using the archive", "location", a.store.Location, "encrypted", a.store.Key != "", "backup", a.Settings.Backup)
			return claimed, true
		}
		if !timers.Sleep(ctx, pause) {
			return claimed, false
		}
	}
}

func (a *Archiver) tellStart(verdict error) {
	select {
	case a.started <- verdict:
	default:
	}
}

// claim returns the claim of this cluster. Only the controller writes it, and then raises
// cluster.FeatureArchive. So a node that looks at another place, such as a folder on its own disk,
// finds no claim and is refused.
func (a *Archiver) claim(ctx context.Context, c Cluster) (claim.Claim, error) {
	image := a.Machine.Image()
	fresh := claim.New(a.store, image.ClusterID, uint32(time.Now().UnixNano()))
	inUse := image.Feature(cluster.FeatureArchive) > 0
	if !inUse && a.ledMetadata(ctx, c, false) != nil {
		claimed, err := claim.Take(ctx, a.store, fresh, catalog.Root, backup.Root)
		if err != nil {
			return claimed, err
		}
		if err := c.RaiseFeature(ctx); err != nil {
			return claimed, fmt.Errorf("the archive begins when all nodes run, with a release that has archives: %w", err)
		}
		return claimed, nil
	}
	claimed, err := claim.Read(ctx, a.store)
	if err == nil {
		err = claimed.Check(a.store, image.ClusterID)
	}
	switch missing := errors.Is(err, store.ErrNotFound); {
	case !inUse && (err == nil || missing):
		return claimed, errUnclaimed
	case missing:
		return claimed, fmt.Errorf("%w: the cluster has an archive, but %s is not it. All nodes need the same bucket, or a folder that they share: "+
			"is it mounted? If the archive is lost for good, begin a new one with a file %s there that contains %s",
			store.ErrSettings, a.store.Location, claim.Name, fresh)
	}
	return claimed, err
}

// watchClaim returns when ctx ends, or the store no longer has the claim. It also applies the rate
// of uploads.
func (a *Archiver) watchClaim(ctx context.Context, claimed claim.Claim) {
	ticker := time.NewTicker(claimInterval)
	defer ticker.Stop()
	for {
		image, changed := a.Machine.Watch()
		if rate, err := strconv.ParseFloat(a.Resolver.BrokerValue(image, cluster.ConfigUploadRate), 64); err == nil {
			a.pace.SetRate(rate)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-ticker.C:
			now, err := claim.Read(ctx, a.store)
			if err == nil && now != claimed || errors.Is(err, store.ErrNotFound) {
				return
			}
			a.health.Report(health.Open, "", err)
		}
	}
}

// provenFile holds the location and the key with which this node has reached its archive.
func (a *Archiver) provenFile() (path, content string) {
	return filepath.Join(a.Settings.DataDir, dirName, "proven"), a.store.Location + " " + a.store.Key + "\n"
}

func (a *Archiver) isProven() bool {
	path, content := a.provenFile()
	stored, err := a.Platform.FS.ReadFile(path)
	return err == nil && string(stored) == content
}

func (a *Archiver) noteProven() {
	if a.isProven() {
		return
	}
	path, content := a.provenFile()
	f, err := a.Platform.FS.OpenFile(path, true)
	if err == nil {
		_, err = f.WriteAt([]byte(content), 0)
		err = errors.Join(err, f.Truncate(int64(len(content))), f.Sync(), f.Close(),
			a.Platform.FS.SyncDir(filepath.Dir(path)), a.Platform.FS.SyncDir(a.Settings.DataDir))
	}
	if err != nil {
		a.Logger.Warn("cannot note that the archive's settings work", "err", err)
	}
}
