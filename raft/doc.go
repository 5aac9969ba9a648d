// Package raft replicates logs. Only it, internal/library and internal/metastore import hashicorp/raft,
// under the name hraft.
//
// A Host runs all Raft groups of a node. They share connections to other nodes and a file of terms
// and votes. A Group is a replica of one Raft group. Its Raft log is the partition's log, a
// log.Log: a producer's batch is written to disk once, and sent to followers from the same file. A
// StateMachine applies the committed entries.
//
// The package promises:
//
//   - When a Proposal succeeds, a majority has its entry on disk. If the topic's flush.messages is
//     more than 1, a majority has it at least in the page cache.
//
//   - Every replica applies the same entries in the same order.
//
//   - Leadership.Ready is true only on a leader that has applied every entry that was committed
//     before its term.
//
//   - After a failed fsync a replica acknowledges nothing more until its log was opened anew, see
//     Group.TakenOut.
//
//   - Once a group has admitted a node's new data directory, the node's earlier directories count in
//     none of that group's majorities, see Host.Refusal.
//
// Its folder internal has these parts:
//
//   - link: the connections between nodes, with their frames, outboxes and congestion windows
//   - termstore: the terms and votes of all groups
//   - metastore: the log and the snapshots of the metadata group
//   - boltfile: the checks that both stores make before bbolt sees a page
//   - directory: the roster and the stamps
//   - library: the code that depends on the internals of hashicorp/raft
//
// hashicorp/raft was written for small commands and few groups. This package implements its
// interfaces on partition logs (entry_store.go, snapshot_store.go, state.go,
// transport.go). It replaces the library's heartbeats (heartbeats.go), election timers
// (campaign.go), pre-vote (pre_vote.go) and pipeline (pipeline.go), and quiesces idle groups (idle.go).
// docs/internals/adr/0002-living-inside-hashicorp-raft.md lists the library's assumptions and how this
// package meets them.
package raft
