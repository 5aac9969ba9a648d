// Package recoveryplan has the request and the result of `balsa cluster recover`.
package recoveryplan

import (
	"slices"
	"time"
)

// Request asks a node to recover the groups that have lost their majority.
type Request struct {
	Lost    []int32 `json:"lost,omitempty"` // must name each node that does not answer
	Execute bool    `json:"execute,omitzero"`
	// Empty lets partitions without a usable replica begin again at offset 0. Coordinator shards always do.
	Empty bool `json:"empty,omitzero"`
}

// Plan says what a recovery does, or has done. Its JSON is the output of the command.
type Plan struct {
	Cluster  string `json:"cluster"`
	Executed bool   `json:"executed"`
	Lost     []Node `json:"lost"`
	// Survivors have answered. Joiners are those of them whose data directory is empty or an older copy.
	Survivors []Node  `json:"survivors"`
	Joiners   []int32 `json:"joiners"`
	// Refused are the joiners that wait for an operator. The recovery makes them join with the data that they have.
	Refused []int32 `json:"refused,omitempty"`
	// MetadataFrom is the node whose metadata goes on. It is nil if the metadata has a majority.
	MetadataFrom *int32 `json:"metadata_from"`
	// Partitions are those without a majority, including the coordinator shards.
	Partitions []Partition `json:"partitions"`
	// Archive says that the cluster has one, which goes on in a new timeline.
	Archive bool `json:"archive"`
	// Transactions counts the open transactions that were ended, once for each partition. Offsets counts
	// the committed offsets that were moved back to the end of their partition.
	Transactions int `json:"transactions_ended"`
	Offsets      int `json:"offsets_moved"`
}

// Node is a broker.
type Node struct {
	ID      int32  `json:"id"`
	Address string `json:"address,omitempty"` // for clients
}

// Action is the fate of a partition without a majority.
type Action string

// The actions.
const (
	Continue Action = "continue" // from its most complete replica
	Empty    Action = "empty"    // it begins again without records
	Stranded Action = "stranded" // it stays without a leader
)

// Partition is a partition without a majority.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Internal  bool   `json:"internal,omitzero"`
	Action    Action `json:"action"`
	Node      int32  `json:"node"` // that leads it afterwards; -1 if it is stranded
	// End is the offset of the first record that may be missing.
	End        int64     `json:"end_offset"`
	LastRecord time.Time `json:"last_record,omitzero"`
	Note       string    `json:"note,omitempty"`
}

// HasWork reports whether the plan revives any group.
func (p *Plan) HasWork() bool {
	return p.MetadataFrom != nil || slices.ContainsFunc(p.Partitions, func(one Partition) bool {
		return one.Action != Stranded
	})
}
