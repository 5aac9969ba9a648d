// Package nodestate is the state of a node as brokers report it to commands and the console.
package nodestate

import (
	"encoding/json/v2"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/internal/jsonform"
	"balsa/protocol/tagged"
)

// Condition is the health of a node's disk. Later releases may add values.
type Condition string

// The conditions.
const (
	Healthy    Condition = ""
	Slow       Condition = "slow"       // compared with the disks of the other nodes
	Damaged    Condition = "damaged"    // some stored records cannot be read
	Unreliable Condition = "unreliable" // some reads or writes of the logs fail
	Full       Condition = "full"
	NoSpace    Condition = "no_space" // although the file system shows some
	Hung       Condition = "hung"
	ReadOnly   Condition = "read_only"
	Failing    Condition = "failing"
	Lost       Condition = "lost_files"

	DamagedMetadata Condition = "damaged_metadata" // or the terms and votes
)

// Faults returns all conditions but Healthy.
func Faults() []Condition {
	return []Condition{Slow, Damaged, DamagedMetadata, Unreliable, Full, NoSpace, Hung, ReadOnly, Failing, Lost}
}

// Broken reports whether the disk can store nothing at all.
func (c Condition) Broken() bool {
	return c == NoSpace || c == Hung || c == ReadOnly || c == Failing || c == Lost
}

// AffectsNode reports whether the fault hinders all of a node's work. The others concern single replicas.
func (c Condition) AffectsNode() bool {
	return c != Healthy && c != Damaged && c != DamagedMetadata && c != Unreliable
}

// Predicate completes a sentence that begins with "the disk".
func (c Condition) Predicate() string {
	switch c {
	case Healthy:
		return "works"
	case Slow:
		return "is far slower than those of the other nodes"
	case Damaged:
		return "has damaged records"
	case DamagedMetadata:
		return "has damaged metadata"
	case Unreliable:
		return "fails some reads or writes"
	case NoSpace:
		return "refuses writes for lack of space, although it shows free space"
	case Hung:
		return "hangs"
	case ReadOnly:
		return "is read-only"
	case Lost:
		return "has lost files of the data directory"
	default:
		return "is " + string(c)
	}
}

// Problem returns the sentence that reports the condition of a node.
func (c Condition) Problem(node int32) string {
	return fmt.Sprintf("the disk of node %d %s", node, c.Predicate())
}

// Remedy says how to end the condition.
func (c Condition) Remedy() string {
	switch c {
	case Slow:
		return "find out what else uses that disk: `iostat -x 5`"
	case Damaged:
		return "the node's log names the partitions; if they are not rebuilt, see docs/cluster.md#damaged-records"
	case DamagedMetadata:
		return "the node's log names the file, and why it is not rebuilt yet; " +
			"do not restart the node before you have read docs/cluster.md#damaged-metadata"
	case Unreliable:
		return "the node's log names the file and the error; " +
			"check `df -i`, quotas, permissions, `ulimit -n` and `dmesg`"
	case NoSpace:
		return "check its quota, its inodes and the storage pool behind it"
	case Full:
		return "delete topics, shorten their retention, or add space"
	case Lost:
		return "put the files or the volume back, and restart the node if they are copies; " +
			"if they are gone, see docs/lost-disk.md"
	default:
		return "see `dmesg` there, and repair or replace the disk; the node returns when the disk works"
	}
}

// ClockRemedy says how to end a ClockProblem.
const ClockRemedy = "set the clocks with `timedatectl set-ntp true`"

// ClockProblem returns the sentence that reports a clock which is ahead, or behind if ahead is negative.
func ClockProblem(node int32, ahead time.Duration) string {
	where := "ahead of"
	if ahead < 0 {
		where = "behind"
	}
	return fmt.Sprintf("the clock of node %d is %s %s other nodes', so it deletes nothing by age and runs no schedule",
		node, human.Roughly(ahead.Abs().Round(time.Second)), where)
}

// State is one broker's view of a node. The zero value is a node without a known problem.
type State struct {
	Disk Condition `json:"disk,omitempty"`
	// Demoted says that an operator keeps leaderships off the node.
	Demoted bool `json:"demoted,omitzero"`
	// LeadsFrom is when a node that has failed repeatedly gets its leaderships back.
	LeadsFrom time.Time `json:"leads_from,omitzero"`
	// DownSince is when the broker noticed that the node is down. DownEarlier says that the broker has
	// not seen the node since its own start.
	DownSince   time.Time `json:"down_since,omitzero"`
	DownEarlier bool      `json:"down_earlier,omitzero"`
}

// DemoteConfig is the dynamic broker config that keeps leaderships off a node while it is "true".
const DemoteConfig = "balsa.demoted"

// Since returns the words that follow "down", with a leading space, or "" if the time is unknown.
func (s State) Since() string {
	if s.DownSince.IsZero() {
		return ""
	}
	words := " since " + s.DownSince.UTC().Format(time.DateTime) + " UTC"
	if s.DownEarlier {
		words += " or earlier"
	}
	return words
}

// Public returns the part of the state that needs no right. The free space of a disk needs Describe on
// the cluster, and DescribeLogDirs reports it.
func (s State) Public() State {
	if s.Disk == Full {
		s.Disk = Healthy
	}
	return s
}

// Tag adds the state to a broker of a DescribeCluster response.
func (s State) Tag(tags *kmsg.Tags) {
	if value, err := json.Marshal(s, jsonform.Stable); err == nil && s != (State{}) {
		tags.Set(tagged.NodeState, value)
	}
}

// FromTags is the inverse of Tag.
func FromTags(tags *kmsg.Tags) (s State) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == tagged.NodeState && json.Unmarshal(value, &s, jsonform.Lenient) != nil {
			s = State{}
		}
	})
	return s
}
