package lease

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"

	"balsa/internal/jsonform"
	"balsa/server/platform/store"
)

// The nodes of a restored cluster restore themselves at any time, also while the others run. A node
// that has run must never do so again, because it would forget its votes and acknowledgements. The
// objects of this file tell the two apart. They are created only once, like the other tokens.

const (
	originName    = LeasesFolder + "/restore.json"
	originVersion = 1
)

func firstStartName(node int32) string { return fmt.Sprintf("%s/restore-node-%d", LeasesFolder, node) }

// Origin describes the restore that has begun an archive. It promises that each restored node calls
// MarkFirstStart before it votes.
type Origin struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster_id"`
	Point   int64  `json:"point"` // of the backup, in ms since 1970
	// Spare is the number of nodes that may start empty, because each partition has a majority
	// without them.
	Spare int `json:"spare"`
	// Nodes are the nodes of the restore. A stored origin may lack them.
	Nodes []int32 `json:"nodes,omitempty"`
}

// ReadOrigin returns the origin of an archive. It is nil if the object is missing or unusable.
func ReadOrigin(ctx context.Context, s *store.Opened) (*Origin, error) {
	b, err := store.ReadAll(ctx, s.Plain, originName, maxClaimBytes)
	if err != nil && !store.IsLoss(err) {
		return nil, err
	}
	return parseOrigin(b), nil
}

func parseOrigin(b []byte) *Origin {
	var o Origin
	if json.Unmarshal(b, &o) != nil || o.Version != originVersion || o.Cluster == "" {
		return nil
	}
	return &o
}

// TakeOrigin gives an unused place an origin, unless it has one. It returns the origin that has won,
// or nil if that is unusable. It comes before TakeClaim, so that no claim lacks its point.
func TakeOrigin(ctx context.Context, s *store.Opened, wanted Origin, ownFolders ...string) (*Origin, error) {
	// An origin that came after the first start would promise too much.
	if started, err := HasStarted(ctx, s); started || err != nil {
		return nil, err
	}
	if err := checkUnused(ctx, s, wanted.Cluster, ownFolders); err != nil {
		return nil, err
	}
	wanted.Version = originVersion
	content, _ := json.Marshal(wanted, jsonform.Stable) //nolint:errchkjson // only numbers and strings
	won, err := createOnce(ctx, s, originName, content)
	return parseOrigin(won), err
}

// MarkFirstStart notes that a restored data directory of a node is about to run. token identifies
// the directory. The error is store.ErrExists if another directory of the node may have run.
func MarkFirstStart(ctx context.Context, s *store.Opened, node int32, token string) error {
	marked, err := HasFirstStart(ctx, s, node)
	if err != nil {
		return err
	}
	if ran, err := MayHaveRun(ctx, s, node); err != nil || ran && !marked { // it has joined empty
		return cmp.Or(err, store.ErrExists)
	}
	won, err := createOnce(ctx, s, firstStartName(node), []byte(token))
	if err == nil && string(won) != token {
		return store.ErrExists
	}
	return err
}

// HasFirstStart reports whether MarkFirstStart was called for a node.
func HasFirstStart(ctx context.Context, s *store.Opened, node int32) (bool, error) {
	_, err := store.ReadAll(ctx, s.Plain, firstStartName(node), maxClaimBytes)
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// MayHaveRun is false only if the archive shows that a node has never run in its cluster. Without an
// origin, one node that has run counts for all.
func MayHaveRun(ctx context.Context, s *store.Opened, node int32) (bool, error) {
	if marked, err := HasFirstStart(ctx, s, node); marked || err != nil {
		return true, err
	}
	switch origin, err := ReadOrigin(ctx, s); {
	case err != nil:
		return true, err
	case origin == nil:
		started, err := HasStarted(ctx, s)
		return started || err != nil, err
	}
	// A node that has joined empty has no mark, and an archive may have no marks at all.
	leases, lost, err := ReadAll(ctx, s)
	isOwn := func(l *Lease) bool { return l.Node == node }
	return err != nil || slices.Contains(lost, node) || slices.ContainsFunc(leases, isOwn), err
}
