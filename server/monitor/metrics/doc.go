// Package metrics exports the state and the counters of a node to Prometheus. All numbers are read
// when Prometheus asks for them; between two scrapes nothing runs here.
//
// A node shows the partitions that it leads and the groups that it coordinates, so the sum over all
// nodes is the number for the cluster. Names of groups and topics are labels, and a scrape has a
// limited number of them.
package metrics
