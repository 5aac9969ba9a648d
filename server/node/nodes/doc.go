// Package nodes is the one place that knows the other nodes (docs/internals/adr/0048-nodes.md).
//
// Each node has one Report about itself (report.go). The Reporter exchanges it with all other nodes
// (reporter.go). The Table keeps the latest report of each node, and for how long a node has been silent
// (table.go). All conclusions are in verdicts.go. To add a fact about a node, add a field to Report and a
// verdict that reads it. The Transport carries the calls between brokers by these verdicts (transport.go).
//
// A verdict is the opinion of one node, and may be outdated. Elections, confirmations, leases and the roster
// have their own proofs. All methods are safe for concurrent use, and none touches the disk.
package nodes
