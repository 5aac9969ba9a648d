// Package schedule describes schedules: their form in the cluster's metadata, their limits, their
// ticks and their messages. It has no clock. See docs/internals/adr/0025-schedules.md.
//
// A schedule is a config of the group that has its queue's name. A tick is a time at which the
// schedule sends one message.
package schedule

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/queueing"
)

// ConfigPrefix begins the name of a schedule's config. The schedule's name follows.
const ConfigPrefix = "share.schedule."

// The limits of schedules. All brokers keep all schedules in memory. Package bounds has the limit
// for the cluster.
const (
	maxName     = 100     // bytes
	maxLine     = 512     // bytes of a cron line; one that lists every value has less
	MaxBytes    = 8 << 10 // of a Definition as JSON
	MaxPerQueue = 1000
)

// Definition is the part of a schedule that its owner chooses.
type Definition struct {
	Cron     string            `json:"cron"`
	Timezone string            `json:"timezone,omitempty"` // empty: UTC
	Key      string            `json:"key,omitempty"`      // empty: the message has none
	Value    string            `json:"value"`
	Headers  map[string]string `json:"headers,omitempty"`
	// SkipOverlap skips a tick while the message of the last tick is not done.
	SkipOverlap bool `json:"skip_overlap,omitzero"`
}

// Stored is the value of a schedule's config. The controller sets Created, Since and Partition, and
// ignores them in requests.
type Stored struct {
	Definition

	Paused bool `json:"paused,omitzero"`
	// Created is the version of the metadata at the creation. It tells a schedule from an earlier
	// one of the same name.
	Created uint64 `json:"created,omitzero"`
	// Since is the time of the creation, of the last resumption, or of the last change to Cron or
	// Timezone. Only later ticks are sent.
	Since time.Time `json:"since,omitzero"`
	// Partition gets the messages. It never changes, because it remembers the last tick.
	Partition int32 `json:"partition,omitzero"`
}

// The values that pause and resume a schedule, and leave the rest of it as it is.
const (
	Pause  = `{"paused":true}`
	Resume = `{"paused":false}`
)

// Read decodes a config from the metadata. It skips fields of later releases.
func Read(value string) (s Stored, err error) {
	err = json.Unmarshal([]byte(value), &s, jsonform.Lenient)
	return s, err
}

// Request is a value that a client gives to a schedule's config.
type Request struct {
	Definition

	Paused bool
	// Switch means that the value has only the field paused, as Pause and Resume have.
	Switch bool
}

// ParseRequest decodes the value that a client has sent. It does not check the Definition.
func ParseRequest(value string) (Request, error) {
	var sent struct {
		Stored

		Paused  *bool  `json:"paused"`
		Message string `json:"message"` // the name of Value in the configuration file
	}
	err := json.Unmarshal([]byte(value), &sent, jsonform.Partial, json.RejectUnknownMembers(true))
	if err == nil && sent.Message != "" && sent.Value != "" {
		err = errors.New("message is another name of value, and both are given")
	}
	sent.Value = cmp.Or(sent.Value, sent.Message)
	if err != nil {
		return Request{}, fmt.Errorf(`%.120s: want JSON such as {"cron":"0 3 * * *","timezone":"Europe/Berlin","value":"build"}`, err.Error())
	}
	named := sent.Paused != nil
	return Request{Definition: sent.Definition, Paused: named && *sent.Paused, Switch: named && sent.Equal(&Definition{})}, nil
}

// String returns the value of the config.
func (s *Stored) String() string {
	text, _ := json.Marshal(s, jsonform.Stable, jsontext.EscapeForHTML(false)) // it fails only for a year beyond 9999
	return string(text)
}

// Equal says whether two definitions are the same.
func (d *Definition) Equal(other *Definition) bool {
	return d.Cron == other.Cron && d.Timezone == other.Timezone && d.Key == other.Key && d.Value == other.Value &&
		maps.Equal(d.Headers, other.Headers) && d.SkipOverlap == other.SkipOverlap
}

// CheckName returns an error if a schedule cannot have this name.
func CheckName(name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if strings.Trim(name, ".") == "" || len(name) > maxName || strings.Trim(name, allowed) != "" {
		return fmt.Errorf("%.120q is no name for a schedule: want up to %d letters, digits, '.', '_' and '-'",
			name, maxName)
	}
	return nil
}

// Check returns an error that names the first mistake in a definition.
func (d *Definition) Check() error {
	if len(d.Cron) > maxLine {
		return fmt.Errorf("the cron line has %d bytes, the limit is %d: use ranges and steps", len(d.Cron), maxLine)
	}
	if _, err := NewCalendar(d.Cron, d.Timezone); err != nil {
		return err
	}
	texts := []string{d.Key, d.Value}
	var headers []queueing.Header
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		if err := checkHeaderName(name); err != nil {
			return err
		}
		texts = append(texts, name, d.Headers[name])
		headers = append(headers, queueing.Header{Key: name, Value: []byte(d.Headers[name])})
	}
	if err := queueing.CheckTyped(time.UnixMilli(lastTick), headers...); err != nil {
		return err
	}
	if !utf8.ValidString(strings.Join(texts, " ")) {
		return errors.New("the key, the value and the headers of a schedule must be text in UTF-8")
	}
	if size := len((&Stored{Definition: *d}).String()); size > MaxBytes {
		return fmt.Errorf("the schedule has %d bytes, the limit is %d: let its message point to the data", size, MaxBytes)
	}
	return nil
}

// lastTick is the year 2200 in ms since 1970. A schedule's headers are checked as of then, because
// its messages have no one time.
const lastTick = 7_258_118_400_000

func checkHeaderName(name string) error {
	switch {
	case name == "":
		return errors.New("a header has no name")
	case name == IDHeader || IsOrigin(name) || name == queueing.UserIDHeader ||
		strings.HasPrefix(name, queueing.DeadLetterHeaderPrefix):
		return fmt.Errorf("header %.80q is the broker's: leave it out", name)
	}
	return nil
}

// A schedule writes as a producer whose id has producerMark in its first byte. The controller counts
// the ids of clients up from 0, and never gets there.
const (
	producerMark = 0x5c
	hashBits     = 56
)

// Producer returns the producer id of a schedule. It must never change for the same arguments.
func Producer(name string, created uint64) int64 {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte(name), created))
	return producerMark<<hashBits | int64(binary.BigEndian.Uint64(sum[:])>>(64-hashBits))
}

// IsProducer says whether a producer id is reserved for schedules.
func IsProducer(id int64) bool { return id>>hashBits == producerMark }
