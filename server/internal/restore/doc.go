// Package restore makes logs from a backup: all those of a node of a new cluster, or those of one
// topic for a running cluster. It only reads the backup. The segments of tiered topics are copied
// to the archive of the cluster that gets them, so no object has two owners.
package restore
