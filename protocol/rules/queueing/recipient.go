package queueing

import (
	"bytes"

	"balsa/log/batch"
)

// RecipientHeader restricts a message to one group of one queue. Its value is QUEUE/GROUP, and
// other queues ignore it. A queue with several groups adds it to its dead letters. So however a dead
// letter returns, it reaches only the group that gave it up.
const RecipientHeader = "balsa.recipient"

// Recipient returns a value of RecipientHeader.
func Recipient(queue, group string) string { return queue + "/" + group }

// RecipientIn returns the group that a value of RecipientHeader names in a queue, or "".
func RecipientIn(queue string, value []byte) string {
	if named, group, _ := bytes.Cut(value, []byte("/")); string(named) == queue {
		return string(group)
	}
	return ""
}

// RecipientOf returns the only group of a queue that gets a record, or "" if all groups do.
func RecipientOf(queue string, r *batch.Record) string {
	for _, h := range r.Headers {
		if string(h.Key) == RecipientHeader {
			return RecipientIn(queue, h.Value)
		}
	}
	return ""
}

// Reaches says whether a record of a queue is meant for a group.
func Reaches(queue, group string, r *batch.Record) bool {
	only := RecipientOf(queue, r)
	return only == "" || only == group
}
