package metadata

// Observer learns of each new image of a Machine before any reader of the Machine does. Watch cannot
// serve that purpose: it skips images, so it misses a user who is deleted and created again. The
// methods run on the goroutine that applies entries, and must not block.
type Observer interface {
	// Applied gets the records of one entry, and the image after them.
	Applied(img *Image, records []Record)
	// Restored gets the image of a snapshot.
	Restored(img *Image)
}

// Observe adds an Observer. Call it before the Machine gets its first entry or snapshot.
func (m *Machine) Observe(o Observer) { m.observers = append(m.observers, o) }
