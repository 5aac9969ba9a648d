// Package powercut tests that single files survive a power cut, over the file system in lossyfs. The tests
// need FUSE and the build tag "crash": `make crash` runs them.
package powercut
