package metrics

import (
	"slices"
	"time"

	"balsa/server/archive/health"
	"balsa/server/platform/store"
)

// Archive describes a node's work with the archive.
type Archive struct {
	Requests store.Counts
	Problems []health.Problem
	// Segments and Bytes are in the archive, and PendingBytes are due for it. They count the
	// partitions that this node leads.
	Segments, Bytes, PendingBytes int64
	CacheBytes                    int64

	Backup        bool
	BackupLag     time.Duration
	BackupWaiting int // partitions and coordinator shards without a snapshot

	Fenced          bool // the node is a copy, and only reads the archive
	BackupConfirmed bool // the node has proof of the point that BackupLag counts from
	BackupLost      int  // objects that the store has lost
}

func (s sheet) archive(a Archive) {
	requests := s.counter("archive_requests_total", "Requests to the archive's store, as its provider bills them.", "kind")
	requests(float64(a.Requests.Puts), "put")
	requests(float64(a.Requests.Gets), "get")
	requests(float64(a.Requests.Lists), "list")
	requests(float64(a.Requests.Deletes), "delete")
	s.counter("archive_request_failures_total", "Calls to the archive's store that failed. A missing object does not count.")(float64(a.Requests.Failures))
	s.counter("archive_sent_bytes_total", "Bytes of objects that were sent to the archive's store.")(float64(a.Requests.BytesUp))
	s.counter("archive_received_bytes_total", "Bytes of objects that were received from the archive's store.")(float64(a.Requests.BytesDown))
	s.gauge("archive_segments", "Segments in the archive, of the partitions that this node leads.")(float64(a.Segments))
	s.gauge("archive_size_bytes", "Bytes of the segments in the archive, of the partitions that this node leads.")(float64(a.Bytes))
	s.gauge("archive_pending_bytes", "Bytes that are due for the archive, of the partitions that this node leads.")(float64(a.PendingBytes))
	s.gauge("archive_cache_bytes", "Bytes in this node's cache of the archive.")(float64(a.CacheBytes))
	failing := s.gauge("archive_failing", "1 if an activity with the archive fails on this node.", "activity")
	for _, activity := range health.Activities() {
		failing(number(slices.ContainsFunc(a.Problems, func(p health.Problem) bool { return p.Activity == activity })), string(activity))
	}
	s.gauge("archive_fenced",
		"1 if this node's data directory is a copy, so that it only reads the archive.")(number(a.Fenced))
	if a.Backup {
		s.gauge("backup_lag_seconds",
			"Age of the last point that is proven for all partitions of the cluster.")(a.BackupLag.Seconds())
		s.gauge("backup_confirmed",
			"0 while this node has no proof of the backup: after a start or a loss.")(number(a.BackupConfirmed))
		s.gauge("backup_lost_objects",
			"On the controller: objects of the last 30 hours that the store has lost.")(float64(a.BackupLost))
		s.gauge("backup_waiting_partitions", "Partitions and coordinator shards that this node leads and that wait for their first snapshot in the backup.")(float64(a.BackupWaiting))
	}
}
