// Package library fences hashicorp/raft in. It has the code that reaches into the library's internals,
// and the check of its version.
//
// Package raft also relies on behaviour that the library does not promise. reliances_test.go has a test
// of the bare library for each such reliance, and each test has a patch of the library that makes it fail.
// docs/internals/adr/0002-living-inside-hashicorp-raft.md lists them all.
package library
