// Package compat tests the two promises that balsa makes to its users: a program that follows the
// manual of the last release keeps working, and the data of any release opens whole. The file
// releases names the commits of the releases; the tests build each of them from the repository's
// history, so they need a clone that has it.
//
// A node runs beside only the last release. So the tests upgrade a cluster of that release node by
// node, and an older cluster with all nodes stopped.
//
//	make compat
//
// With the flag -last, the tests build and try only the last release:
//
//	go test -tags compat ./test/compat -last
package compat
