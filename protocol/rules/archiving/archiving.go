// Package archiving has the orders that an operator gives to the archive. They are cluster-wide
// broker configs, so they are replicated, need the right to alter the cluster's configs, and reach
// nodes that start later.
package archiving

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
)

// The names of the configs.
const (
	// PromoteConfig has a Promote.
	PromoteConfig = "balsa.archive.promote"
	// ConfirmConfig has a time in ms since 1970. It lifts the freezes that end by then.
	ConfirmConfig = "balsa.archive.confirm"
	// SnapshotConfig has a time in ms since 1970. All snapshots up to it are renewed.
	SnapshotConfig = "balsa.backup.snapshot"
)

// Promote lets a fenced cluster go on in a new timeline.
type Promote struct {
	Timeline int
	ID       string // random
}

const recoveryPrefix = "recovery-"

// AfterRecovery returns the order that follows a recovery from a lost majority. Only a node that holds its
// lease carries it out. So the recovery of a copy does not take the archive from the original.
func AfterRecovery(timeline int) Promote { return Promote{timeline, recoveryPrefix + rand.Text()} }

// IsRecovery reports whether the order is one of AfterRecovery.
func (p Promote) IsRecovery() bool { return strings.HasPrefix(p.ID, recoveryPrefix) }

// String returns the value of PromoteConfig.
func (p Promote) String() string { return strconv.Itoa(p.Timeline) + "/" + p.ID }

// ParsePromote is the inverse of String.
func ParsePromote(value string) (Promote, error) {
	const maxID = 64
	number, id, _ := strings.Cut(value, "/")
	timeline, err := strconv.ParseUint(number, 10, 30)
	if err != nil || timeline < 2 || id == "" || len(id) > maxID {
		return Promote{}, fmt.Errorf("only `balsa archive promote` sets %s", PromoteConfig)
	}
	return Promote{int(timeline), id}, nil
}
