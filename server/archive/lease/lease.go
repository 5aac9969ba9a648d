package lease

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"hash/crc32"
	"time"

	"balsa/internal/jsonform"
)

// Lease is the content of each of a node's objects. It is not encrypted, like the claim.
type Lease struct {
	// Claim repeats the archive's claim, so that its loss can be mended.
	Claim Claim `json:"claim"`
	Node  int32 `json:"node"`
	Version
	Renewed  time.Time `json:"renewed"`
	Holder   string    `json:"holder"`             // the host and the data directory
	Instance string    `json:"instance,omitempty"` // see platform.Platform.Instance
	Released bool      `json:"released,omitzero"`  // the process has stopped cleanly
	Backup   *Progress `json:"backup,omitzero"`    // nil without the setting backup
	// Continued says that the process writes its renewals to other objects.
	Continued bool `json:"continued,omitzero"`
	// Count numbers the writes of a process. A heartbeat raises it, but keeps the Version.
	Count uint64 `json:"count,omitzero"`
	// PauseNanos is the longest time until the next write, if that exceeds renewInterval.
	PauseNanos int64 `json:"pause_ns,omitzero"`
}

// watchTime returns how long a lease must stay unchanged before its holder counts as dead. l may
// be nil.
func (l *Lease) watchTime() time.Duration {
	if l == nil {
		return LongestWatch
	}
	return min(WatchTime+max(time.Duration(l.PauseNanos)-renewInterval, 0), LongestWatch)
}

// isSameWrite reports whether two reads have found the same write.
func (l *Lease) isSameWrite(other *Lease) bool {
	return l.Version == other.Version && l.Count == other.Count && l.Renewed.Equal(other.Renewed)
}

// Version names one renewal of a lease.
type Version struct {
	Process  string `json:"process"` // random, new at each start
	Sequence uint64 `json:"sequence"`
}

// parse returns nil for a damaged object.
func parse(object []byte, node int32) *Lease {
	l := new(Lease)
	if !isIntact(object) || json.Unmarshal(object, l) != nil || l.Process == "" || l.Node != node {
		return nil
	}
	return l
}

// encode returns the lease's object.
func (l *Lease) encode() ([]byte, error) {
	b, err := json.Marshal(l, jsonform.Stable)
	fields := bytes.TrimSuffix(b, []byte("}"))
	return append(fields, checksumOf(fields)...), err
}

// checksumField begins the last field of a lease. It covers the bytes before it. A lease with a
// changed byte may still be JSON, and would then pass for that of another process.
const checksumField = `,"crc32c":`

// checksumOf returns the end of a lease's object.
func checksumOf(fields []byte) string {
	return fmt.Sprintf("%s%d}", checksumField, crc32.Checksum(fields, crc32.MakeTable(crc32.Castagnoli)))
}

// isIntact reports whether an object has the right checksum, or none.
func isIntact(b []byte) bool {
	end := bytes.LastIndex(b, []byte(checksumField))
	return end < 0 || string(bytes.TrimSpace(b[end:])) == checksumOf(b[:end])
}

// Edit returns the object of a lease with a changed JSON, and a checksum for that. change gets the
// JSON without the checksum. A damaged object is returned as it is, so it stays damaged.
func Edit(object []byte, change func([]byte) []byte) []byte {
	before, _, found := bytes.CutLast(object, []byte(checksumField))
	switch {
	case !found:
		return change(object)
	case !isIntact(object):
		return object
	}
	changed := change(append(bytes.Clone(before), '}'))
	fields := bytes.TrimSuffix(bytes.TrimSpace(changed), []byte("}"))
	return append(fields, checksumOf(fields)...)
}
