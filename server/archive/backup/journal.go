package backup

import (
	"sync"

	"balsa/server/metadata"
)

// Journal collects the records of the metadata for the controller's next round. It is a
// metadata.Observer. The zero value is ready.
type Journal struct {
	mu      sync.Mutex // guards the fields below
	image   *metadata.Image
	changed uint64 // see Changed
	// records lead from the image of the last take to image, if unbroken is set.
	records  []metadata.Record
	unbroken bool
}

// maxJournal bounds the records that wait. After more, the next round stores a full copy.
const maxJournal = 1 << 14

// Applied implements metadata.Observer.
func (j *Journal) Applied(image *metadata.Image, records []metadata.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.image == nil || !metadata.OnlyExclusive(j.image, image, records) {
		j.changed = image.Version
	}
	if j.image = image; j.unbroken && len(j.records)+len(records) <= maxJournal {
		j.records = append(j.records, records...)
	} else {
		j.records, j.unbroken = nil, false
	}
}

// Restored implements metadata.Observer.
func (j *Journal) Restored(image *metadata.Image) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.image, j.changed, j.records, j.unbroken = image, image.Version, nil, false
}

// Changed returns the last version of the metadata that changed more than exclusive queues.
func (j *Journal) Changed() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.changed
}

// latest returns the node's metadata.
func (j *Journal) latest() *metadata.Image {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.image == nil {
		return metadata.NewImage()
	}
	return j.image
}

// take returns the latest image, and the records since the last call if it has them all.
func (j *Journal) take() (image *metadata.Image, records []metadata.Record, unbroken bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	image, records, unbroken = j.image, j.records, j.unbroken
	j.records, j.unbroken = nil, true
	return image, records, unbroken
}

// stop ends the collecting until the next take.
func (j *Journal) stop() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.records, j.unbroken = nil, false
}
