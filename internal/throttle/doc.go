// Package throttle limits work that clients can cause at will: its CPU time, its concurrency, and
// its lines in the log.
package throttle
