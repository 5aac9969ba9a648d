// Package archive tests tiered topics, the backup and restores with real processes, against real
// stores on loopback: a folder, SeaweedFS and versitygw. The load and the checker are those of
// package numbered. The tests are behind the build tag "archive":
//
//	make archive                         each test with each store, then Kafka's programs
//	make archive ARCHIVEFLAGS=-short     each test with one store, and fewer faults
//	go test -tags archive ./test/archive -run TestCrash/folder -rounds 60 -v
package archive
