package lease

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"balsa/internal/archive/claim"
	"balsa/internal/platform"
	"balsa/log/vfs"
)

// WitnessFile is the name of the witness in the data directory.
const WitnessFile = "archive-lease.json"

// witness is the knowledge of a disk about its node's lease. It is stored before the lease is.
type witness struct {
	// Archive and Promotion identify the timeline to which the fields below belong.
	Archive   uint32 `json:"archive"`
	Promotion string `json:"promotion,omitempty"`
	Timeline  int    `json:"timeline,omitempty"`
	// Terms has the last term of the latest processes, the newest last. An older one matters if the
	// archive is replaced by a copy.
	Terms    []Term    `json:"terms,omitempty"`
	Renewed  time.Time `json:"renewed,omitzero"`
	Progress Progress  `json:"backup,omitzero"`
	// Copy is the reason why the node is fenced. It stays until a promotion, because the store may
	// lose the evidence.
	Copy string `json:"copy,omitempty"`

	// Joined is set in the new directory of a node that joins, until it has the lease.
	Joined bool `json:"joined,omitempty"`
	// Obeyed is the id of the last promotion that was dealt with. It is never carried out again.
	Obeyed string `json:"obeyed,omitempty"`
}

const maxTerms = 64

// readWitness returns an empty witness if there is no file.
func readWitness(fsys vfs.FS, path string) (w witness, err error) {
	b, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil
	}
	if err == nil && json.Unmarshal(b, &w) != nil {
		w = witness{} // it then knows no lease, which is safe
	}
	if err != nil {
		return w, fmt.Errorf("read %s: %w", path, err)
	}
	return w, nil
}

func (w *witness) write(fsys vfs.FS, path string) error {
	b, err := json.Marshal(w)
	if err != nil {
		return err
	}
	return platform.ReplaceFile(fsys, path, b)
}

// isIn reports whether the witness belongs to the timeline of a claim.
func (w *witness) isIn(c claim.Claim) bool {
	return w.Archive == c.Archive && w.Promotion == c.Promotion.ID
}

// enter begins a timeline, in which the disk knows no lease yet.
func (w *witness) enter(c claim.Claim) {
	*w = witness{
		Archive: c.Archive, Promotion: c.Promotion.ID, Timeline: c.Timeline(), Joined: w.Joined, Obeyed: w.Obeyed,
	}
}

// knows reports whether the disk was there when a term was written.
func (w *witness) knows(t Term) bool {
	return slices.ContainsFunc(w.Terms, func(own Term) bool {
		return own.Process == t.Process && own.Sequence >= t.Sequence
	})
}

// note makes a term the newest. It does not change the memory of copies of the witness.
func (w *witness) note(t Term) {
	others := slices.DeleteFunc(slices.Clone(w.Terms), func(own Term) bool { return own.Process == t.Process })
	w.Terms = append(others[max(len(others)+1-maxTerms, 0):], t)
}

// sequence returns the highest sequence number.
func (w *witness) sequence() (highest uint64) {
	for _, t := range w.Terms {
		highest = max(highest, t.Sequence)
	}
	return highest
}
