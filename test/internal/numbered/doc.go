// Package numbered is a load of numbered, checksummed records, for tests that operate a cluster themselves.
// A Checker compares what is read back with the acknowledgements.
package numbered
