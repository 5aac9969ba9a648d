// Package offsets shows a coordinator shard as a partition of Kafka's topic __consumer_offsets.
// Monitors of lag read that topic to learn the committed offsets of groups.
//
// Nothing is stored for the topic. A record that changes a committed offset or a membership has an
// offset in the shard's own log, and the topic uses that offset. So offsets are equal on all
// replicas and only grow. A View remembers the offset of each key's last change. Readers get the
// keys in that order, with their current values, as from a topic that was just compacted.
//
// A View is built from the part of the log that still exists. The offset of a key that changed
// earlier is unknown. For such keys the shard's leader writes an entry without records, which
// reserves one offset for each of them.
package offsets
