// Package log stores one partition's log durably on one disk: Kafka record batches (v2) in segment
// files. It numbers batches with offsets and leader epochs, finds them by offset, timestamp and
// Raft index, and reports which of them are durable. It does not know Raft's protocol, the network
// or topics.
//
// FORMAT.md describes the files and the traces of a crash. Only the most recent batch headers are in
// memory, and small appends that wait to be written together.
package log
