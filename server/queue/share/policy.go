package share

// Policy holds the current settings of a group. They may change from one call to the next.
type Policy struct {
	LockMs        int64 // share.record.lock.duration.ms
	DeliveryLimit int16 // share.delivery.count.limit; 0: no limit
	MaxLocks      int   // share.partition.max.record.locks: records that may be Acquired at a time
	// MaxWindow bounds the Available records in the window. They are delayed, or wait for an
	// earlier record of their key. At the limit, a new record that would have to wait is not added.
	//
	// Deprecated: only Acquire and Enter look at it. With Take, check Leader.Counts.
	MaxWindow int
	// MaxRuns bounds the runs of the window, including records that are decided out of order or
	// wait for their dead letter. At the limit no new record is added until the records at the
	// start are decided. 0: no limit.
	//
	// Deprecated: only Acquire and Enter look at it. With Take, check Leader.Runs.
	MaxRuns     int
	DeadLetters bool // errors.deadletterqueue.topic.name is set: records that are given up become Archiving
	Renew       bool // share.renew.acknowledge.enable
	Ordered     bool // share.ordering=key
	KeepFirst   bool // all brokers can read Run.FirstSecond, so it is kept
	Marks       bool // all brokers can read that a record is cancelled or promoted, or its receipt spent
}
