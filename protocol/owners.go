package protocol

import (
	"encoding/json/v2"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/tagged"
)

// OwnerProblem is a group that reads a topic without an owner, or whose owner has lost a right.
type OwnerProblem struct {
	Kind        string `json:"kind"` // OwnerMissing, OwnerEnded or OwnerBlocked
	Group       string `json:"group"`
	Topic       string `json:"topic"`
	Shared      bool   `json:"shared,omitzero"`        // it is a share group
	DeadLetters string `json:"dead_letters,omitempty"` // the group's dead-letter topic
	Reason      string `json:"reason,omitempty"`       // which right is lacking
}

// ScheduleProblem is a schedule without an owner, or whose owner may not write to its queue, or
// whose owner is no longer a super user.
type ScheduleProblem struct {
	Queue  string `json:"queue"`
	Name   string `json:"name"`
	Reason string `json:"reason,omitempty"` // why it does not send; empty: it sends
	// Former is the super user for whom it still sends, although that user was deleted or is no
	// longer in super-users. If this and Reason are empty, the schedule has no owner.
	Former string `json:"former_super_user,omitempty"`
}

// The kinds of an OwnerProblem.
const (
	OwnerMissing = "missing" // the broker acts for the group without checking any rights
	OwnerEnded   = "ended"   // the group has no effect on the topic any more
	OwnerBlocked = "blocked" // the group's dead letters are not written
)

// SetOwnerProblemsTag adds tagged.OwnerProblems.
func SetOwnerProblemsTag(tags *kmsg.Tags, problems []OwnerProblem) error {
	value, err := json.Marshal(problems, jsonform.Stable)
	if err != nil {
		return fmt.Errorf("encode the problems of owners: %w", err)
	}
	tags.Set(tagged.OwnerProblems, value)
	return nil
}

// OwnerProblemsTag returns the value of tagged.OwnerProblems. ok is false if there is no such field or
// it is malformed.
func OwnerProblemsTag(tags *kmsg.Tags) (problems []OwnerProblem, ok bool) {
	tags.Each(func(t uint32, value []byte) {
		if t == tagged.OwnerProblems {
			ok = json.Unmarshal(value, &problems, jsonform.Lenient) == nil
		}
	})
	return problems, ok
}

// SetScheduleProblemsTag adds tagged.ScheduleProblems, if there are any.
func SetScheduleProblemsTag(tags *kmsg.Tags, problems []ScheduleProblem) {
	if value, err := json.Marshal(problems, jsonform.Stable); err == nil && len(problems) > 0 { // strings cannot fail
		tags.Set(tagged.ScheduleProblems, value)
	}
}

// ScheduleProblemsTag returns the value of tagged.ScheduleProblems, or nil if there is no such field or it
// is malformed.
func ScheduleProblemsTag(tags *kmsg.Tags) (problems []ScheduleProblem) {
	tags.Each(func(t uint32, value []byte) {
		if t == tagged.ScheduleProblems && json.Unmarshal(value, &problems, jsonform.Lenient) != nil {
			problems = nil
		}
	})
	return problems
}
