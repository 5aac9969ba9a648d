package queueing

// This file has the rules for counting records that wait. The commands, the console and the metrics
// all count with them.

// UnknownLag stands for a count or an offset that cannot be read now, as while a partition has no
// leader. Every negative number means the same.
const UnknownLag = -1

// Lag returns how many records of a partition wait for a group. The partition has the offsets from
// start up to end. Without a commit, committed is negative and all records wait. Deleted records
// are no lag, because nobody can read them.
//
// A group that reads one partition of a topic has a lag in all partitions of that topic.
func Lag(committed, start, end int64) int64 { return max(0, end-max(committed, start)) }

// AddLag adds two counts. If one of them is unknown, so is the sum.
func AddLag(a, b int64) int64 {
	if a < 0 || b < 0 {
		return UnknownLag
	}
	return a + b
}
