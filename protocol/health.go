package protocol

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Health is a broker's report about itself in TagHealth. Zero means that a number is not known.
// Fields are added, but never change their meaning, because broker and client may have different
// releases.
type Health struct {
	Node    int32     `json:"node"`
	Version string    `json:"version"`
	Now     time.Time `json:"now"` // by the clock of the broker

	// Sync is a time that 99 % of the last fsyncs did not exceed.
	Sync time.Duration `json:"sync_ns"`
	// DiskFullIn is the time until producers are refused if the disk fills up as in the last hours.
	DiskFullIn time.Duration `json:"disk_full_in_ns"`

	OpenFiles      int `json:"open_files"` // all file descriptors
	MaxOpenFiles   int `json:"max_open_files"`
	Connections    int `json:"connections"` // of Kafka clients
	MaxConnections int `json:"max_connections"`

	Unguarded Unguarded `json:"unguarded,omitzero"`
}

// Unguarded is the security that a broker has in its data, but does not enforce.
type Unguarded struct {
	WasSecure bool `json:"was_secure,omitempty"` // its data directory has the authority of a secure cluster
	ACLs      int  `json:"acls,omitempty"`       // that it ignores
	Users     int  `json:"users,omitempty"`      // who need not log in
}

// SetHealthTag adds TagHealth.
func SetHealthTag(tags *kmsg.Tags, h Health) error {
	value, err := json.Marshal(h)
	if err != nil {
		return fmt.Errorf("encode the health of node %d: %w", h.Node, err)
	}
	tags.Set(TagHealth, value)
	return nil
}

// HealthTag returns the value of TagHealth, or nil if there is no such field or it is malformed.
func HealthTag(tags *kmsg.Tags) (h *Health) {
	tags.Each(func(t uint32, value []byte) {
		var found Health
		if t == TagHealth && json.Unmarshal(value, &found) == nil {
			h = &found
		}
	})
	return h
}
