package lease

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"balsa/internal/jsonform"
	"balsa/log/vfs"
	"balsa/protocol/rules/archiving"
	"balsa/server/platform"
)

// RecordFile is the name of the disk record in the data directory.
const RecordFile = "archive-lease.json"

// diskRecord is the knowledge of a disk about its node's lease. It is stored before the lease is.
type diskRecord struct {
	// Archive and Promotion identify the timeline to which the fields below belong.
	Archive   uint32 `json:"archive"`
	Promotion string `json:"promotion,omitempty"`
	Timeline  int    `json:"timeline,omitzero"`
	// Versions has the last version of the latest processes, the newest last. An older one matters if the
	// archive is replaced by a copy.
	Versions []Version `json:"versions,omitempty"`
	Renewed  time.Time `json:"renewed,omitzero"`
	Progress Progress  `json:"backup,omitzero"`
	// Copy is the reason why the node is fenced. It stays until a promotion, because the store may
	// lose the evidence.
	Copy    string  `json:"copy,omitempty"`
	Freezes Freezes `json:"freezes,omitempty"`

	// Joining is set in the new directory of a node that joins, until it has the lease.
	Joining bool `json:"joining,omitzero"`
	// LastOrder is the id of the last promotion that was dealt with. It is never carried out again.
	LastOrder string `json:"last_order,omitempty"`
}

const maxVersions = 64

// readDiskRecord returns an empty disk record if there is no file.
func readDiskRecord(fsys vfs.FS, path string) (r diskRecord, err error) {
	b, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil && json.Unmarshal(b, &r) != nil {
		r = diskRecord{} // it then knows no lease, which is safe
	}
	if err != nil {
		return r, fmt.Errorf("read %s: %w", path, err)
	}
	return r, nil
}

func (r *diskRecord) write(fsys vfs.FS, path string) error {
	b, err := json.Marshal(r, jsonform.Stable)
	if err != nil {
		return err
	}
	return platform.ReplaceFile(fsys, path, b)
}

// isIn reports whether the disk record belongs to the timeline of a claim.
func (r *diskRecord) isIn(c Claim) bool {
	return r.Archive == c.Archive && r.Promotion == c.Promotion.ID
}

// enter begins a timeline, in which the disk knows no lease yet. Only a promotion makes a copy an
// original: an archive that is begun anew after a loss is the original's too.
func (r *diskRecord) enter(c Claim) {
	r.Archive, r.Promotion, r.Timeline = c.Archive, c.Promotion.ID, c.Timeline()
	r.Versions, r.Renewed, r.Progress = nil, time.Time{}, Progress{}
	if c.Promotion.ID != "" {
		r.Copy = ""
	}
	if p := (archiving.Promote{ID: c.Promotion.ID}); p.ID != "" && !p.IsRecovery() {
		r.Freezes = nil
	}
}

// knows reports whether the disk was there when a version was written.
func (r *diskRecord) knows(v Version) bool {
	return slices.ContainsFunc(r.Versions, func(own Version) bool {
		return own.Process == v.Process && own.Sequence >= v.Sequence
	})
}

// note adds a version, or moves the later one of its process to the end. It allocates a new slice.
func (r *diskRecord) note(v Version) {
	var others []Version
	for _, own := range r.Versions {
		if own.Process == v.Process {
			v.Sequence = max(v.Sequence, own.Sequence)
		} else {
			others = append(others, own)
		}
	}
	r.Versions = append(others[max(len(others)+1-maxVersions, 0):], v)
}

// sequence returns the highest sequence number.
func (r *diskRecord) sequence() (highest uint64) {
	for _, v := range r.Versions {
		highest = max(highest, v.Sequence)
	}
	return highest
}
