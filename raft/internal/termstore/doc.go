// Package termstore keeps the terms, votes and marks of a node's Raft groups in one file, and the roster
// and the stamps of its data directory. ../../FORMAT.md describes the file.
//
// The package promises:
//
//   - A change is atomic, and durable before it is visible.
//
//   - Reads come from memory, so they never return damaged bytes. Open refuses a file that has lost
//     something, and leaves it unchanged.
//
//   - DB and Group are safe for concurrent use.
package termstore
