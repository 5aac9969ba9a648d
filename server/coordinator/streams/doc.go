// Package streams makes decisions for the group of a Kafka Streams application (KIP-1071): which
// topics the application needs, how many partitions they have, which tasks there are, and which
// member gets which task.
//
// All functions are pure. Package group has the members and calls this package.
package streams
