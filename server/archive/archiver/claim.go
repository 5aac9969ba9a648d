package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

var errUnclaimed = errors.New("the cluster has not begun to use the archive: its controller has no setting archive, or cannot reach the store")

// AwaitStart returns an error if the settings of the archive are new and wrong. A node whose
// settings have worked before always starts, and so does one whose store does not answer in time.
// The records on its disk do not depend on the archive.
func (a *Archiver) AwaitStart(ctx context.Context, timeout time.Duration) error {
	if a == nil {
		return nil
	}
	close(a.elected)
	proven := a.isProven()
	select {
	case err := <-a.started:
		if err != nil && !proven {
			return fmt.Errorf("archive: %w", err)
		}
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return nil
}

func (a *Archiver) tellStart(result error) {
	select {
	case a.started <- result:
	default:
	}
}

// claim returns the claim of this cluster, and whether the store has lost its object. Only the
// controller writes the first one, and then raises metadata.FeatureArchive. So a node that looks at
// another place, such as a folder on its own disk, finds no claim and is refused.
func (a *Archiver) claim(ctx context.Context, c Cluster) (claimed lease.Claim, lost bool, err error) {
	image := a.Machine.Image()
	fresh := lease.NewClaim(a.store, image.ClusterID, uint32(time.Now().UnixNano()))
	if image.Feature(metadata.FeatureArchive) == 0 {
		claimed, err = a.firstClaim(ctx, c, fresh)
		return claimed, false, err
	}
	claimed, lost, err = lease.ReadOrRecoverClaim(ctx, a.store)
	if errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("%w: the cluster has an archive, but %s is not it. "+
			"All nodes need the same bucket, or a folder that they share: "+
			"is it mounted? To move the archive, use `balsa archive copy`. "+
			"If it is lost for good, begin a new one with a file %s there that contains %s",
			store.ErrSettings, a.store.Location, lease.ClaimName, fresh)
	}
	if err != nil {
		return claimed, false, err
	}
	return claimed, lost, claimed.Check(a.store, image.ClusterID)
}

// firstClaim begins the archive if this node is the controller. Other nodes only check that the
// place is not another cluster's.
func (a *Archiver) firstClaim(ctx context.Context, c Cluster, fresh lease.Claim) (claimed lease.Claim, err error) {
	if a.ledMetadata(ctx, c, false) != nil {
		if claimed, err = lease.TakeClaim(ctx, a.store, fresh, catalog.Root, backup.Root); err != nil {
			return claimed, err
		}
		if err := c.RaiseFeature(ctx); err != nil {
			return claimed, fmt.Errorf("the archive begins when all nodes run: %w", err)
		}
		return claimed, nil
	}
	// It lists first, because a client of NFS remembers for a minute that a name was missing.
	names, err := a.store.List(ctx, "")
	if err == nil && slices.Contains(names, lease.ClaimName) {
		if claimed, err = lease.ReadClaim(ctx, a.store); err == nil {
			err = claimed.Check(a.store, fresh.Cluster)
		}
	}
	return claimed, cmp.Or(err, errUnclaimed)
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
	err := errors.Join(platform.ReplaceFile(a.Platform.FS, path, []byte(content)),
		a.Platform.FS.SyncDir(a.Settings.DataDir))
	if err != nil {
		a.Logger.Warn("cannot note that the archive's settings work", "err", err)
	}
}
