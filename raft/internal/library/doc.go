// Package library fences hashicorp/raft in. It has the code that reaches into the library's internals,
// and the check of its version.
//
// Package raft also relies on behaviour that the library does not promise. Each such reliance has
// a test in reliances_test.go, and a patch of the library that makes the test fail.
// docs/internals/adr/0002-living-inside-hashicorp-raft.md lists them all.
package library
