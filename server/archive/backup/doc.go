// Package backup writes and reads the continuous backup of a cluster.
//
// The backup of a Raft group is a snapshot and the entries that follow it. A snapshot has the state
// of the group's machine, and those entries of its log that are not in archived segments. Every
// three seconds each node writes one object with the new entries of all groups that it leads, so
// the number of requests does not grow with the number of partitions. That is a round. All nodes
// cut their logs at the same times, so a round shows the cluster at one moment.
//
// Each round lists the node's latest objects, and the node's lease lists the last of all. So a
// reader can tell that an object is missing. The controller checks that all the time (Audit), and
// after a loss all groups get new snapshots. The Reports of all nodes together prove a point.
//
// A Writer does the work of one node. A Reader finds the objects for a point in time, a Plan, and
// replays them. A Copier copies a whole archive. docs/internals/adr/0023-archive.md has the reasons.
package backup
