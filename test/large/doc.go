// Package large checks memory, disk space and time where the amounts are large: ten million waiting messages,
// 100,000 in flight, 100 workers on one partition, 10 GB that pass through a queue, and a restart with 10 GiB.
//
// The tests take minutes and need the build tag "large":
//
//	make large LARGEFLAGS="-run Backlog"
//
// With -seeds, those of scale_test.go use another cluster, such as Apache Kafka.
package large
