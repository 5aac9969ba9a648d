// Package broker runs balsa inside a Go program or test: one broker, or a cluster of several. They
// are those of `balsa server`, and write every record to disk before they acknowledge it. Any Kafka
// client connects to them.
//
// [Start] is for tests, [Open] for programs. Both take the same options. Brokers listen on free ports
// of the loopback interface, so several clusters can run at the same time. Start returns when the
// cluster serves.
//
// Programs can rely on the names that docs/embedding.md shows: Start, Open, their options, and the methods of
// [Cluster] there. All other names may change in any release.
package broker
