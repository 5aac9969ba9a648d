package lease

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"balsa/internal/jsonform"
	"balsa/internal/textfile"
	"balsa/internal/timers"
	"balsa/server/platform/store"
)

// The claim says to which cluster an archive belongs, and which timeline of that cluster may write
// to it. A cluster writes to no archive but its own.

// ClaimName is the name of the claim's object. It is never encrypted, so that a wrong key can be
// named.
const ClaimName = "cluster.json"

const (
	claimVersion = 1
	// timelineVersion is the version after a promotion. A reader without timelines must refuse it.
	timelineVersion = 2
	maxClaimBytes   = 64 << 10
)

// Claim is the content of the object.
type Claim struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	// Archive is a random number. If it changes, the archive is a new one, and the backup begins
	// anew.
	Archive uint32 `json:"archive"`
	Key     string `json:"key,omitempty"` // the fingerprint of the key that encrypts
	// Promotion began the present timeline. It is zero in the first timeline.
	Promotion Promotion `json:"promotion,omitzero"`
}

// NewClaim returns the claim of a cluster on a store. random identifies the archive.
func NewClaim(s *store.Opened, cluster string, random uint32) Claim {
	return Claim{Version: claimVersion, Cluster: cluster, Archive: random | 1, Key: s.Key}
}

// String returns the content of the object.
func (c Claim) String() string {
	b, _ := json.Marshal(c, jsonform.Stable) //nolint:errchkjson // only numbers and strings
	return string(b)
}

// errDamagedClaim means that the claim's object is not JSON.
var errDamagedClaim = errors.New("is damaged, or is not balsa's")

func isJSON(b []byte) bool { return utf8.Valid(b) && jsontext.Value(b).IsValid(jsonform.Lenient) }

// isClaimLost reports whether an error of ReadClaim means that the object is missing or damaged.
func isClaimLost(err error) bool {
	return errors.Is(err, store.ErrNotFound) || errors.Is(err, errDamagedClaim)
}

// ReadClaim returns the claim of a store, and checks that the store's key is the archive's. Errors:
// store.ErrNotFound if there is no claim, store.ErrSettings, and those of the store. The claim
// becomes the store's anchor.
func ReadClaim(ctx context.Context, s *store.Opened) (c Claim, err error) {
	b, err := store.ReadAll(ctx, s.Plain, ClaimName, maxClaimBytes)
	if err != nil {
		return c, err
	}
	if b = textfile.Decode(b); !isJSON(b) {
		return c, fmt.Errorf("%w: %s in %s %w: it must be JSON in UTF-8. Repair it, or choose another place",
			store.ErrSettings, ClaimName, s.Location, errDamagedClaim)
	}
	if err := json.Unmarshal(b, &c, jsonform.Lenient); err != nil || c.Cluster == "" {
		return c, fmt.Errorf("%w: %s in %s is not balsa's: choose another place",
			store.ErrSettings, ClaimName, s.Location)
	}
	if err := c.checkReadable(s); err != nil {
		return c, err
	}
	s.Anchor(ClaimName)
	return c, nil
}

// checkReadable returns store.ErrSettings unless this release and the store's key can read the
// archive.
func (c Claim) checkReadable(s *store.Opened) error {
	switch {
	case c.Version != claimVersion && c.Version != timelineVersion:
		return fmt.Errorf("%w: %s has format version %d, this balsa reads versions up to %d",
			store.ErrSettings, s.Location, c.Version, timelineVersion)
	case c.Key == s.Key:
		return nil
	case s.Key == "":
		return fmt.Errorf("%w: %s is encrypted: set archive-key-file to the key with the fingerprint %s",
			store.ErrSettings, s.Location, c.Key)
	case c.Key == "":
		return fmt.Errorf("%w: %s is not encrypted: leave archive-key-file out, "+
			"or encrypt a copy with `balsa archive copy`",
			store.ErrSettings, s.Location)
	}
	return fmt.Errorf("%w: %s is encrypted with the key %s, but archive-key-file has the key %s",
		store.ErrSettings, s.Location, c.Key, s.Key)
}

// Write replaces the claim of a store. If the store changes its bytes, Write deletes it: without an
// intact lease, a damaged claim would pass for another program's file.
func (c Claim) Write(ctx context.Context, s *store.Opened) error {
	if err := s.Plain.Put(ctx, ClaimName, bytes.NewReader(c.content()), int64(len(c.content()))); err != nil {
		return err
	}
	stored, err := store.ReadAll(ctx, s.Plain, ClaimName, maxClaimBytes)
	if err != nil || isJSON(stored) { // another claim may have replaced it
		return err
	}
	return errors.Join(fmt.Errorf("%w: the store has changed %s", store.ErrDamaged, ClaimName),
		s.Plain.Delete(ctx, ClaimName))
}

func (c Claim) content() []byte { return []byte(c.String() + "\n") }

// landingTime is how long a rival's write may take to land in a store without conditional writes.
const landingTime = 2 * time.Second

// createOnce writes a small object unless its name is taken, and returns the content that has won.
func createOnce(ctx context.Context, s *store.Opened, name string, content []byte) ([]byte, error) {
	exclusive, err := s.Create(ctx, name, content)
	switch {
	case err == nil && exclusive:
		return content, nil
	case err != nil && !errors.Is(err, store.ErrExists):
		return nil, err
	case !timers.Sleep(ctx, landingTime): // also if the name was taken: a third write may still replace that one
		return nil, ctx.Err()
	}
	return store.ReadAll(ctx, s.Plain, name, maxClaimBytes)
}

// Check returns store.ErrSettings unless the archive belongs to a cluster.
func (c Claim) Check(s *store.Opened, cluster string) error {
	if c.Cluster == cluster {
		return nil
	}
	return fmt.Errorf("%w: %s is the archive of cluster %s, and this is cluster %s: choose another bucket, prefix or folder. "+
		"To get that cluster's data back, use `balsa restore`", store.ErrSettings, s.Location, c.Cluster, cluster)
}

// TakeClaim makes a store the archive of a cluster, unless it is that already. It refuses the
// archive of another cluster, even if that has lost its claim.
func TakeClaim(ctx context.Context, s *store.Opened, wanted Claim, ownFolders ...string) (Claim, error) {
	c, err := ReadClaim(ctx, s)
	if errors.Is(err, store.ErrNotFound) {
		if err := checkUnused(ctx, s, wanted.Cluster, ownFolders); err != nil {
			return c, err
		}
		if _, err := createOnce(ctx, s, ClaimName, wanted.content()); err != nil {
			return c, err
		}
		c, err = ReadClaim(ctx, s)
	}
	if err != nil {
		return c, err
	}
	return c, c.Check(s, wanted.Cluster)
}

// startedName is an empty object that exists once a cluster has worked with the archive.
const startedName = "started"

// MarkStarted notes that the archive's cluster runs. A restore makes a cluster with the same id
// each time, so the claim alone does not keep a second one away.
func MarkStarted(ctx context.Context, s *store.Opened) error {
	if started, err := HasStarted(ctx, s); started || err != nil {
		return err
	}
	return s.Plain.Put(ctx, startedName, bytes.NewReader(nil), 0)
}

// HasStarted reports whether MarkStarted was called for the archive.
func HasStarted(ctx context.Context, s *store.Opened) (bool, error) {
	_, err := store.ReadAll(ctx, s.Plain, startedName, maxClaimBytes)
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

func checkUnused(ctx context.Context, s *store.Opened, cluster string, folders []string) error {
	for _, folder := range folders {
		names, err := s.List(ctx, folder)
		if err != nil {
			return err
		}
		if len(names) == 0 {
			continue
		}
		// Another node of the cluster may have been faster.
		if c, err := ReadClaim(ctx, s); err == nil {
			return c.Check(s, cluster)
		}
		return fmt.Errorf("%w: %s has a folder %s but no %s: choose an empty place",
			store.ErrSettings, s.Location, folder, ClaimName)
	}
	return nil
}
